"""Decide what a token is allowed to do.

A management token can do anything. Any other token gets the union of its policies. If several policies have a rule for
the same resource, their permissions are combined, and a `deny` overrides all of them.

For a variable, only the rule with the closest namespace and path applies. That's an exact match if there is one, and
otherwise the rule with the most non-wildcard characters. As in Nomad, a `deny` in that rule grants nothing, but it
doesn't revoke what another policy grants on the same path. In policies stored by earlier releases, `deny` does revoke
everything, because an upgrade must not expose a protected variable.

Variable paths never start with a slash, and new policies that contain such paths are rejected. However, raftsim 0.1.0
accepted them. In a stored policy, `/app/*` is therefore treated as `app/*`, so that a `deny` protects the variables it
was meant to.

Through its roles, a token can have a million rules, so the checks that read them run in time slices.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Final

from raftsim.machine.acl_policy import (
    DENY,
    KEYRING_CAPABILITIES,
    KEYRING_READ,
    LICENSE_READ,
    LIST,
    READ,
    WRITE,
    Grants,
    Rules,
    grants_in,
)
from raftsim.machine.base import Slices

_STAR: Final = "*"
ANY_NAME: Final = _STAR
_SLASH: Final = "/"
_SLICE_CHARS: Final = 8192  # roughly how many characters of globs and names one slice compares
_CACHED_POLICIES: Final = 2048  # twice as many as a cluster can store

GrantsCache = dict[bytes, Grants]  # by the digest of a policy's text


@dataclass(frozen=True, slots=True)
class Access:
    """The permissions of a request's token.

    `accessor` is the token's accessor ID, or "" if there's no token. `policies` maps each policy's name to its rules.
    `expires_ns` is the token's expiration time in Unix nanoseconds, or 0 if it never expires. `missing` lists the
    token's policies that don't exist yet. `as_of` is the index of the last token or policy change that these
    permissions reflect. `texts` holds the policies' source, and `grants_cache` lets a server parse each text once.
    """

    management: bool = False
    accessor: str = ""
    policies: Mapping[str, Rules] = field(default_factory=dict, hash=False)
    expires_ns: int = 0
    missing: Sequence[str] = field(default=(), compare=False)
    as_of: int = field(default=0, compare=False)
    texts: Sequence[str] = field(default=(), compare=False)
    grants_cache: GrantsCache = field(default_factory=dict, compare=False, repr=False)

    def agent(self, level: str) -> bool:
        return self._level("agent", level)

    def node(self, level: str) -> bool:
        return self._level("node", level)

    def operator(self, level: str) -> bool:
        return self._level("operator", level)

    def operator_capability(self, capability: str) -> Slices[bool]:
        """Return whether the token has an operator capability.

        The `write` operator policy implies every capability, and `read` implies `keyring-read` and `license-read`.
        """
        granted: set[str] = set()
        for number, rules in enumerate(self.policies.values()):
            if number:
                yield
            granted.update(rules["operator_capabilities"])
        implied = self.operator(READ if capability in (KEYRING_READ, LICENSE_READ) else WRITE)
        if self.management or (implied and DENY not in granted):
            return True
        if capability in KEYRING_CAPABILITIES:
            for text in self.texts:
                yield
                blocks = (yield from self._grants(text)).get("operator", []) if "keyring-" in text else []
                granted.update(name for _, names in blocks for name in names if name in KEYRING_CAPABILITIES)
        denied = any(rules["operator"] == DENY for rules in self.policies.values())
        return capability in granted and DENY not in granted and not denied

    def capabilities(self, kind: str, name: str = "") -> Slices[set[str]]:
        """Return what the policies grant on a namespace, a node pool, or plugins. This ignores `management`.

        Only the closest matching label applies. `ANY_NAME` returns what's granted on at least one name.
        """
        by_label: dict[str, set[str]] = {}
        compared = 0
        for text in self.texts:
            yield
            for label, granted in (yield from self._grants(text)).get(kind, []) if kind in text else []:
                if name == ANY_NAME or _matches(label, name):
                    by_label.setdefault(label, set()).update(granted)
                compared += len(label) + len(name)
                if compared > _SLICE_CHARS:
                    compared = 0
                    yield
        labels = list(by_label)
        if name != ANY_NAME and labels:
            labels = [max(labels, key=lambda label: (label == name, len(label) - label.count(_STAR), label))]
        return {granted for label in labels if DENY not in by_label[label] for granted in by_label[label]}

    def variable(self, namespace: str, path: str, capability: str) -> Slices[bool]:
        """Return whether the token has `capability` on a variable. `read` implies `list`."""
        if self.management:
            return True
        granted = yield from self._closest(namespace, path)
        return DENY not in granted and (capability in granted or (capability == LIST and READ in granted))

    def any_variable(self, namespace: str) -> Slices[bool]:
        """Return whether the token has any variable rule for `namespace`. Pass `*` to check every namespace."""
        if self.management:
            return True
        compared = 0
        for rules in self.policies.values():
            for glob, _, capabilities in rules["variables"]:
                if (namespace == _STAR or _matches(glob, namespace)) and DENY not in capabilities:
                    return True
                compared += len(glob) + len(namespace)
                if compared > _SLICE_CHARS:
                    compared = 0
                    yield
        return False

    def _grants(self, text: str) -> Slices[Grants]:
        cache = self.grants_cache
        key = sha256(text.encode()).digest()
        if key not in cache:
            grants = yield from grants_in(text)
            if len(cache) >= _CACHED_POLICIES:
                cache.clear()
            cache[key] = grants
        return cache[key]

    def _level(self, kind: str, level: str) -> bool:
        levels = [rules[kind] for rules in self.policies.values()]
        if self.management or DENY in levels:
            return self.management
        return WRITE in levels or (level == READ and READ in levels)

    def _closest(self, namespace: str, path: str) -> Slices[set[str]]:
        path = path.lstrip(_SLASH)
        best: tuple[bool, int, str, str] | None = None
        granted: set[str] = set()
        compared = 0
        for rules in self.policies.values():
            for namespace_glob, stored_path, capabilities in rules["variables"]:
                compared += len(namespace_glob) + len(namespace) + len(stored_path) + len(path)
                if compared > _SLICE_CHARS:
                    compared = 0
                    yield
                path_glob = stored_path.lstrip(_SLASH)
                if not (_matches(namespace_glob, namespace) and _matches(path_glob, path)):
                    continue
                exact = (namespace_glob, path_glob) == (namespace, path)
                literal_chars = (
                    len(namespace_glob) + len(path_glob) - namespace_glob.count(_STAR) - path_glob.count(_STAR)
                )
                rank = (exact, literal_chars, namespace_glob, path_glob)
                if best is None or rank > best:
                    best = rank
                    granted = set()
                if rank == best:
                    granted.update(capabilities)
        return granted


EVERYTHING: Final = Access(management=True)


def _matches(glob: str, text: str) -> bool:
    """Return whether `text` matches `glob`. Parts are matched from left to right, without backtracking."""
    head, *parts = glob.split(_STAR)
    if not parts:
        return glob == text
    *middle, tail = parts
    position = len(head)
    end = len(text) - len(tail)
    if position > end or not text.startswith(head) or not text.endswith(tail):
        return False
    for part in middle:
        match_start = text.find(part, position, end)
        if match_start < 0:
            return False
        position = match_start + len(part)
    return True
