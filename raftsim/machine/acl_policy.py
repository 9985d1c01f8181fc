"""Parse and validate the rules in an ACL policy.

The server that receives a policy parses it once and replicates the result, which has this form:

    {"agent": level, "node": level, "operator": level, "operator_capabilities": [...],
     "variables": [[namespace, path, [capability, ...]], ...]}

A level is "", "read", "write", or "deny". In a namespace or path, `*` matches any string. A path with the `deny`
capability is stored with an empty capability list. Earlier releases stored `deny` itself, which has a stronger effect
(see acl_permissions.py).

A new policy must also be valid in Nomad (see Nomad's acl/policy.go), including the parts that have no effect in
raftsim. Stored policies are never revalidated, because 0.1.0 was more permissive (see acl_permissions.py).
"""

import json
import re
from collections.abc import Iterator, Mapping
from itertools import chain
from typing import Any, Final, NamedTuple

from raftsim.base.input.registry import reader
from raftsim.base.quoting import one_line
from raftsim.machine.base import Slices, run_to_completion
from raftsim.machine.hcl import Block, SyntaxProblem, parse_hcl_in_slices

MAX_RULES_BYTES: Final = 64 << 10
# Maximum nesting depth of blocks and lists. In JSON, a path is 10 levels deep if each block is wrapped in a list.
MAX_DEPTH: Final = 16


Rules = dict[str, Any]
Grants = dict[str, list[tuple[str, frozenset[str]]]]  # each block's label and capabilities, by the kind of block

READ: Final = "read"
WRITE: Final = "write"
DENY: Final = "deny"
LIST: Final = "list"
DESTROY: Final = "destroy"
SNAPSHOT_SAVE: Final = "snapshot-save"
LICENSE_READ: Final = "license-read"
KEYRING_READ: Final = "keyring-read"
KEYRING_ROTATE: Final = "keyring-rotate"
KEYRING_DELETE: Final = "keyring-delete"

LEVELS: Final = ("", READ, WRITE, DENY)
VARIABLE_CAPABILITIES: Final = (LIST, READ, WRITE, DESTROY, DENY)
OPERATOR_CAPABILITIES: Final = (SNAPSHOT_SAVE, LICENSE_READ, DENY)
KEYRING_CAPABILITIES: Final = (KEYRING_DELETE, KEYRING_READ, KEYRING_ROTATE)
MAX_VARIABLE_RULES: Final = 1024
_MAX_PATH_CHARS: Final = 256


class _Kind(NamedTuple):
    """The valid values for one kind of block.

    - `json` is the block's key in JSON output.
    - `capabilities` is None if the block has no such key.
    - `name` is the pattern for the block's label, or None if it has no label.
    - `level` is true if the `policy` key is required.
    - `implied` maps each policy to the capabilities that it stands for.
    """

    json: str

    policies: tuple[str, ...] = (READ, WRITE, DENY, "scale")
    capabilities: tuple[str, ...] | None = None
    name: re.Pattern[str] | None = None
    level: bool = False
    implied: Mapping[str, str] = {DENY: DENY}


_NAME: Final = re.compile(r"[a-zA-Z0-9*-]{1,128}")
_JOB_CAPABILITIES: Final = """
    alloc-exec alloc-lifecycle alloc-node-exec cancel-deployment csi-list-volume csi-mount-volume csi-read-volume
    csi-register-plugin csi-write-volume delete-service-registration deregister-job dispatch-job evaluate-job
    fail-deployment force-periodic-job gc-allocation host-volume-create host-volume-delete host-volume-read
    host-volume-register host-volume-write list-jobs list-scaling-policies parse-job pause-allocation pause-deployment
    plan-job promote-deployment purge-job read-fs read-job read-job-scaling read-logs read-scaling-policy register-job
    revert-job scale-job sentinel-override set-alloc-health-deployment stable-job submit-job submit-recommendation
    tag-job-version unblock-deployment
"""
_READ_JOBS: Final = """
    list-jobs parse-job read-job csi-list-volume csi-read-volume read-job-scaling list-scaling-policies
    read-scaling-policy host-volume-read
"""
_NAMESPACE: Final = _Kind(
    "Namespaces",
    capabilities=(DENY, *_JOB_CAPABILITIES.split()),
    name=_NAME,
    implied={
        READ: _READ_JOBS,
        WRITE: f"""{_READ_JOBS} scale-job submit-job dispatch-job read-logs read-fs alloc-exec alloc-lifecycle
            csi-mount-volume csi-write-volume submit-recommendation host-volume-create host-volume-read""",
        "scale": "list-scaling-policies read-scaling-policy read-job-scaling scale-job read-job submit-recommendation",
        DENY: DENY,
    },
)
_KINDS: Final = {
    "namespace": _NAMESPACE,
    "node_pool": _Kind(
        "NodePools",
        capabilities=("delete", DENY, READ, WRITE),
        name=re.compile(r"[a-zA-Z0-9_*-]{1,128}"),
        implied={READ: READ, WRITE: "delete read write", DENY: DENY},
    ),
    "host_volume": _Kind(
        "HostVolumes",
        capabilities=(DENY, "mount-readonly", "mount-readwrite"),
        name=_NAME,
        implied={READ: "mount-readonly", WRITE: "mount-readonly mount-readwrite", DENY: DENY},
    ),
    "agent": _Kind("Agent", level=True),
    "node": _Kind("Node", level=True),
    "operator": _Kind(
        "Operator",
        capabilities=(*OPERATOR_CAPABILITIES, *KEYRING_CAPABILITIES),
        implied={
            READ: "license-read keyring-read",
            WRITE: "snapshot-save license-read keyring-rotate keyring-read keyring-delete",
            DENY: DENY,
        },
    ),
    "sentinel": _Kind(
        "Sentinel",
        capabilities=(DENY, "sentinel-delete", "sentinel-read", "sentinel-submit"),
        implied={READ: "sentinel-read", WRITE: "sentinel-read sentinel-submit sentinel-delete", DENY: DENY},
    ),
    "quota": _Kind("Quota", level=True),
    "plugin": _Kind("Plugin", policies=(READ, LIST, WRITE, DENY), level=True),
}


class InvalidRules(ValueError):
    """Raised when a policy's rules are invalid. The message explains why."""


@reader(InvalidRules, example='namespace "default" { variables { path "a/*" { capabilities = ["read"] } } }')
def read_rules(text: str) -> Rules:
    """Parse and validate the rules in `text`, which can be HCL or JSON. Raises InvalidRules."""
    return run_to_completion(read_rules_in_slices(text))


def read_rules_in_slices(text: str) -> Slices[Rules]:
    """Like `read_rules`, for a server. The longest policies take about as long as an election timeout."""
    rules: Rules = {"agent": "", "node": "", "operator": "", "operator_capabilities": [], "variables": []}
    if not text:
        return rules
    blocks = []
    try:
        for key, value in (yield from parse_rules(text)):
            blocks += [(key, block) for block in _blocks(key, value)]
            yield
    except SyntaxProblem as problem:
        raise InvalidRules(str(problem)) from None
    if not blocks:
        raise InvalidRules("the policy contains no rules")
    seen: set[str] = set()
    for key, block in blocks:
        if key not in _KINDS:
            raise InvalidRules(f'unknown key "{one_line(key)}"')
        if _KINDS[key].name is None and key in seen:
            raise InvalidRules(f"duplicate {key} block")
        seen.add(key)
        yield from _read(rules, key, block)
    if len(rules["variables"]) > MAX_VARIABLE_RULES:
        raise InvalidRules(f"the policy has more than {MAX_VARIABLE_RULES} variable paths")
    return rules


def grants_in(text: str) -> Slices[Grants]:
    """Return the capabilities in a stored policy's text, including those that a `policy` key stands for.

    The replicated rules omit most capabilities, because earlier releases would reject the command.
    """
    document = (yield from rules_json(text)) or {}
    grants: Grants = {}
    for key, kind in _KINDS.items():
        value = document.get(kind.json) or []
        for block in value if isinstance(value, list) else [value]:
            granted = [block["Policy"]] if kind.level else block["Capabilities"] or []
            grants.setdefault(key, []).append((block.get("Name", ""), frozenset(granted)))
            yield
    return grants


def parse_rules(text: str) -> Slices[Block]:
    """Parse `text` into blocks without validating them. Raises SyntaxProblem."""
    try:
        size = len(text.encode())
    except UnicodeEncodeError:
        raise SyntaxProblem("the rules aren't valid UTF-8") from None
    if size > MAX_RULES_BYTES:
        raise SyntaxProblem(f"the rules exceed the limit of {MAX_RULES_BYTES} bytes")
    return (yield from parse_hcl_in_slices(text, MAX_DEPTH))


def rules_json(text: str) -> Slices[dict[str, Any] | None]:
    """Return the rules in `text` in Nomad's parsed JSON form, or None if they aren't valid in this version."""
    document: dict[str, Any] = {"ExtraKeysHCL": None, "Raw": text, **{kind.json: None for kind in _KINDS.values()}}
    try:
        for key, value in (yield from parse_rules(text)):
            kind = _KINDS[key]
            for block in _blocks(key, value):
                if kind.name is None:
                    document[kind.json] = yield from _block_json(key, block)
                else:
                    document[kind.json] = document[kind.json] or []
                    document[kind.json] += yield from _named_blocks_json(key, block)
    except SyntaxProblem, InvalidRules, KeyError:
        return None
    return document


def _named_blocks_json(key: str, block: Block) -> Slices[list[dict[str, Any]]]:
    rows = []
    for name, value in block:
        for inner in _blocks(name, value):
            rows.append({"Name": name, **(yield from _block_json(key, inner))})
            yield
    return rows


def _block_json(key: str, block: Block) -> Slices[dict[str, Any]]:
    kind = _KINDS[key]
    level, capabilities = _permissions(key, block, kind)
    document: dict[str, Any] = {"Policy": level}
    if kind.capabilities is not None:
        document["Capabilities"] = [*capabilities, *kind.implied.get(level, "").split()] or None
    if kind is _NAMESPACE:
        paths = []
        for path, granted in _variables(key, block):
            implied = [LIST] if READ in granted and LIST not in granted else []
            paths.append({"PathSpec": path, "Capabilities": [DENY] if DENY in granted else granted + implied})
            yield
        document["Variables"] = {"Paths": paths} if paths else None
    return document


def is_rules(plain: Any) -> bool:
    """Return whether `plain` has the structure of a `read_rules` result from this or any earlier version."""
    if type(plain) is not dict or plain.keys() != {"agent", "node", "operator", "operator_capabilities", "variables"}:
        return False
    levels = all(plain[name] in LEVELS for name in ("agent", "node", "operator"))
    return levels and _all_in(plain["operator_capabilities"], OPERATOR_CAPABILITIES) and _are_paths(plain["variables"])


def _are_paths(rows: Any) -> bool:
    return type(rows) in (list, tuple) and len(rows) <= MAX_VARIABLE_RULES and all(_is_path_rule(row) for row in rows)


def _is_path_rule(row: Any) -> bool:
    if type(row) not in (list, tuple) or len(row) != 3:
        return False
    namespace, path, capabilities = row
    return type(namespace) is str and type(path) is str and _all_in(capabilities, VARIABLE_CAPABILITIES)


def _all_in(values: Any, known: tuple[str, ...]) -> bool:
    return type(values) in (list, tuple) and all(type(value) is str and value in known for value in values)


def _read(rules: Rules, key: str, block: Block) -> Slices[None]:
    """Validate a block, and add any of its rules that have an effect to `rules`."""
    kind = _KINDS[key]
    if kind.name is None:
        level, granted = _permissions(key, block, kind)
        if key in rules:
            rules[key] = level if level in LEVELS else ""
        if key == "operator":
            rules["operator_capabilities"] += [
                capability for capability in granted if capability in OPERATOR_CAPABILITIES
            ]
        return
    if not block:
        raise InvalidRules(f"{key} block is missing a name")
    for name, value in block:
        if not kind.name.fullmatch(name):
            raise InvalidRules(f'invalid {key} "{one_line(name)}"')
        where = f'{key} "{one_line(name)}"'
        for named in _blocks(where, value):
            _permissions(where, named, kind)
            if key == "namespace":
                for path, granted in _variables(name, named):
                    capabilities = [] if DENY in granted else sorted(set(granted))
                    rules["variables"].append([name, path, capabilities])
                    yield
            yield


def _permissions(where: str, block: Block, kind: _Kind) -> tuple[str, list[str]]:
    """Return a block's policy and capabilities. Raises InvalidRules if it has any other key."""
    level = ""
    capabilities = []
    for name, value in block:
        if name == "policy" and (value in kind.policies or (value == "" and not kind.level)):
            level = value
        elif name == "policy":
            raise InvalidRules(
                f"{where}: policy must be one of {', '.join(kind.policies)}, got {one_line(json.dumps(value))}"
            )
        elif name == "capabilities" and kind.capabilities is not None:
            capabilities += _capabilities(where, value, kind.capabilities)
        elif name != "variables" or kind is not _NAMESPACE:
            raise InvalidRules(f'{where}: unknown key "{one_line(name)}"')
    if kind.level and not level:
        raise InvalidRules(f"{where}: policy is missing")
    return level, capabilities


def _variables(namespace: str, block: Block) -> Iterator[tuple[str, list[str]]]:
    """Yield each variable path in a namespace block, along with its capabilities.

    A path with no capabilities is valid. Like `deny`, it blocks access to the matching variables, regardless of what a
    broader rule allows.
    """
    where = f'namespace "{one_line(namespace)}"'
    for variables in _blocks_named("variables", block):
        for kind, _ in variables:
            if kind != "path":
                raise InvalidRules(f'{where}: variables: unknown key "{one_line(kind)}"')
        paths = [inner for _, value in variables for inner in _blocks("path", value)]
        if not all(paths) or not paths:
            raise InvalidRules(f"{where}: variables: missing path")
        for path, rule in chain.from_iterable(paths):
            yield path, _path_capabilities(path, rule)


def _blocks_named(key: str, block: Block) -> Iterator[Block]:
    for name, value in block:
        if name == key:
            yield from _blocks(name, value)


def _path_capabilities(path: str, value: Any) -> list[str]:
    where = f'path "{one_line(path)}"'
    if not 0 < len(path) <= _MAX_PATH_CHARS:
        raise InvalidRules(f"{where}: a path must be 1 to {_MAX_PATH_CHARS} characters long")
    if path.startswith("/"):
        raise InvalidRules(f"{where}: a path cannot start with a leading '/'")
    capabilities: list[str] = []
    for block in _blocks(where, value):
        for name, listed in block:
            if name != "capabilities":
                raise InvalidRules(f'{where}: unknown key "{one_line(name)}"')
            capabilities += _capabilities(where, listed, VARIABLE_CAPABILITIES)
    return capabilities


def _capabilities(where: str, value: Any, known: tuple[str, ...]) -> list[str]:
    if not isinstance(value, list) or not all(isinstance(capability, str) for capability in value):
        raise InvalidRules(f"{where}: capabilities must be a list of strings")
    for capability in value:
        if capability not in known:
            raise InvalidRules(f'{where}: unknown capability "{one_line(capability)}"')
    return value


def _blocks(where: str, value: Any) -> list[Block]:
    """Return `value` as a list of blocks. JSON can have a list of blocks where HCL has a single one."""
    blocks = [value] if isinstance(value, Block) else value
    if not isinstance(blocks, list) or not all(isinstance(block, Block) for block in blocks):
        raise InvalidRules(f"{where} must be a block")
    return blocks
