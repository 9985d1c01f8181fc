"""Describe the Nomad objects that raftsim doesn't support, such as jobs, and how the API and CLI respond to them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

ENTERPRISE: Final = "Nomad Enterprise only endpoint"
_POOL_TTL_S: Final = 24 * 3600
_READ_COMMANDS: Final = ("", "get", "info", "inspect", "list", "policy", "status")


@dataclass(frozen=True, slots=True, kw_only=True)
class AbsentKind:
    """A kind of Nomad object that raftsim doesn't support.

    Paths are relative to /v1/. A path with a trailing slash matches its whole subtree.
    """

    name: str
    commands: tuple[str, ...] = ()  # prefixes of the Nomad commands that work with these objects
    list_paths: tuple[str, ...] = ()
    item_paths: tuple[str, ...] = ()
    singular: str = ""  # the singular noun that Nomad uses in error messages
    empty_message: str = ""  # what the Nomad command prints when the list is empty
    # The commands that print an empty list with -json or -t. Nomad's others print `empty_message` regardless.
    json_commands: tuple[str, ...] = ()
    empty_is_hint: bool = False  # with -json or -t, `empty_message` goes to stderr
    not_found_message: str = ""  # what the Nomad command prints for an unknown name, with {} as the placeholder
    # Descriptions of the objects that every Nomad cluster has, keyed by name.
    built_in: Mapping[str, str] = field(default_factory=dict)
    index: int = 0  # the last-modified index that an empty Nomad cluster reports
    has_uuids: bool = False  # objects are identified by UUID, so Nomad validates the `prefix` parameter
    list_accepts_writes: bool = False  # Nomad accepts methods other than GET at `list_paths`
    enterprise: bool = False  # only Nomad Enterprise has these objects

    @property
    def reason(self) -> str:
        return ENTERPRISE if self.enterprise else f"raftsim has no {self.name}"


class CommandResult(NamedTuple):
    """The CLI's output for a Nomad command that raftsim doesn't support."""

    message: str
    exit_code: int
    only_on_raftsim: bool  # the message is accurate for raftsim, but may be wrong for a real Nomad cluster
    document: Any = None  # what -json and -t format, or None if they have no effect
    is_hint: bool = False  # with -json or -t, the message goes to stderr


ABSENT: Final = (
    AbsentKind(
        name="jobs",
        commands=("job", "run", "plan", "stop", "start", "init", "inspect", "validate", "action"),
        list_paths=("jobs", "jobs/statuses"),
        item_paths=("job/", "jobs/parse", "validate/job"),
        singular="job",
        empty_message="No running jobs",
        json_commands=("job inspect", "inspect"),
        not_found_message='No job(s) with prefix or ID "{}" found',
        list_accepts_writes=True,
    ),
    AbsentKind(
        name="evaluations",
        commands=("eval",),
        list_paths=("evaluations",),
        item_paths=("evaluation/", "evaluations/count"),
        singular="eval",
        empty_message="No evals found",
        json_commands=("eval list",),
        not_found_message='No evaluation(s) with prefix or id "{}" found',
        has_uuids=True,
    ),
    AbsentKind(
        name="deployments",
        commands=("deployment",),
        list_paths=("deployments",),
        item_paths=("deployment/",),
        singular="deployment",
        empty_message="No deployments found",
        json_commands=("deployment list",),
        not_found_message='Error retrieving deployment: Deployment ID "{}" matched no deployments',
        has_uuids=True,
    ),
    AbsentKind(
        name="allocations",
        commands=("alloc", "exec", "logs", "fs"),
        list_paths=("allocations",),
        item_paths=("allocation/", "client/allocation/", "client/fs/"),
        singular="alloc",
        json_commands=("alloc status",),
        not_found_message='No allocation(s) with prefix or id "{}" found',
        has_uuids=True,
    ),
    AbsentKind(
        name="services",
        commands=("service",),
        list_paths=("services",),
        item_paths=("service/",),
        singular="service",
        empty_message="No service registrations found",
        not_found_message='Error listing service registrations: No service registrations with prefix "{}" found',
        index=1,
    ),
    AbsentKind(
        name="plugins",
        commands=("plugin",),
        list_paths=("plugins",),
        item_paths=("plugin/",),
        singular="plugin",
        empty_message="Container Storage Interface\nNo CSI plugins",
        empty_is_hint=True,
        not_found_message='Error listing plugins: no plugins with prefix or ID "{}" found',
    ),
    AbsentKind(
        name="volumes",
        commands=("volume",),
        list_paths=("volumes",),
        item_paths=("volume/", "volumes/external", "volumes/snapshot"),
        singular="volume",
        empty_message="Dynamic Host Volumes\nNo dynamic host volumes\n\nContainer Storage Interface\nNo CSI volumes",
        empty_is_hint=True,
        not_found_message='Error listing volumes: no volumes with prefix or ID "{}" found',
    ),
    AbsentKind(
        name="node pools",
        commands=("node pool",),
        list_paths=("node/pools",),
        item_paths=("node/pool/",),
        singular="node pool",
        not_found_message='Error retrieving node pool: No node pool with prefix "{}" found',
        built_in={"all": "Node pool with all nodes in the cluster.", "default": "Default node pool."},
        index=1,
    ),
    AbsentKind(
        name="client nodes",
        commands=("node", "client-config", "operator client-state"),
        list_paths=("nodes",),
        item_paths=("node/", "client/"),
        singular="node",
        empty_message="No nodes registered",
        json_commands=("node status",),
        not_found_message='No node(s) with prefix "{}" found',
        has_uuids=True,
    ),
    AbsentKind(
        name="scaling policies",
        commands=("scaling",),
        list_paths=("scaling/policies",),
        item_paths=("scaling/policy/",),
        singular="policy",
        empty_message="No policies found",
        json_commands=("scaling policy list", "scaling policy info"),
        index=1,
    ),
    AbsentKind(
        name="auth methods",
        commands=("acl auth-method",),
        list_paths=("acl/auth-methods",),
        item_paths=("acl/auth-method", "acl/auth-method/", "acl/oidc/", "acl/login"),
        singular="ACL auth-method",
        empty_message="No ACL auth methods found",
        json_commands=("acl auth-method list",),
        index=1,
    ),
    AbsentKind(
        name="binding rules",
        commands=("acl binding-rule",),
        list_paths=("acl/binding-rules",),
        item_paths=("acl/binding-rule", "acl/binding-rule/"),
        singular="ACL binding rule",
        empty_message="No ACL binding rules found",
        json_commands=("acl binding-rule list",),
        index=1,
    ),
    AbsentKind(
        name="auth methods",
        commands=("login", "logout"),
        not_found_message="Must specify an auth method name, no default found",
    ),
    AbsentKind(name="schedulers", item_paths=("agent/schedulers", "agent/schedulers/config")),
    AbsentKind(name="debug archives", commands=("operator debug",)),
    AbsentKind(name="Go profiles", item_paths=("agent/pprof/",)),
    AbsentKind(name="job files", commands=("fmt",)),
    AbsentKind(
        name="workload identities",
        commands=("setup",),
        item_paths=("operator/upgrade-check/",),
    ),
    AbsentKind(
        name="Nomad Enterprise features",
        enterprise=True,
        commands=("quota", "sentinel", "recommendation", "operator utilization"),
        item_paths=(
            "quotas",
            "quota",
            "quota/",
            "quota-usages",
            "quota/usage/",
            "sentinel/policies",
            "sentinel/policy/",
            "recommendations",
            "recommendation",
            "recommendation/",
            "operator/utilization",
        ),
    ),
    AbsentKind(
        name="Nomad Enterprise features",
        enterprise=True,
        commands=("license",),
        not_found_message=f"Error getting license: {ENTERPRISE}",
    ),
)


def node_pool(name: str, description: str) -> dict[str, Any]:
    """Return a built-in node pool as the API shows it."""
    empty = dict.fromkeys(("Hash", "Meta", "SchedulerConfiguration"))
    indexes = {"CreateIndex": 1, "ModifyIndex": 1}
    return {**empty, **indexes, "Description": description, "Name": name, "NodeIdentityTTL": _POOL_TTL_S * 10**9}


def nomad_command(words: Sequence[str], *, formatted: bool = False) -> CommandResult | None:
    """Return the result of an unsupported Nomad command, or None if `words` isn't a Nomad command.

    `formatted` is set if the command has -json or -t.
    """
    line = " ".join(words)
    for kind in ABSENT:
        for command in kind.commands:
            if f"{line} ".startswith(f"{command} "):
                if formatted and " ".join(word for word in words if not word.startswith("-")) in kind.json_commands:
                    return CommandResult("", exit_code=0, only_on_raftsim=True, document=[])
                return _result(kind, line.removeprefix(command).split())
    return None


def _printed_pool(name: str, description: str) -> dict[str, Any]:
    pool = node_pool(name, description) | {"NodeIdentityTTL": f"{_POOL_TTL_S // 3600}h0m0s"}
    del pool["Hash"]
    return pool


def _result(kind: AbsentKind, rest: list[str]) -> CommandResult:
    arguments = [word for word in rest if not word.startswith("-")]
    names = [word for word in arguments if word not in _READ_COMMANDS]
    pools = {name: _printed_pool(name, description) for name, description in kind.built_in.items()}
    if not names and pools:
        rows = [f"{name:9}{description}" for name, description in kind.built_in.items()]
        return CommandResult(
            "\n".join(["Name     Description", *rows]), exit_code=0, only_on_raftsim=True, document=[*pools.values()]
        )
    if arguments[:1] == ["info"] and len(names) == 1 and (pool := pools.get(names[0])):
        text = f"Name        = {pool['Name']}\nDescription = {pool['Description']}"
        return CommandResult(text, exit_code=0, only_on_raftsim=True, document=pool)
    if not names and kind.empty_message:
        return CommandResult(kind.empty_message, exit_code=0, only_on_raftsim=True, is_hint=kind.empty_is_hint)
    only_reads = names != arguments or not arguments
    if kind.not_found_message and len(names) <= 1 and only_reads:
        name = names[0] if names else ""
        return CommandResult(kind.not_found_message.format(name), exit_code=1, only_on_raftsim=True)
    return CommandResult(
        f"{kind.reason}. Run 'raftsim help -all' to list the available commands.", exit_code=1, only_on_raftsim=False
    )
