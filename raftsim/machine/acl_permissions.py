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
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from raftsim.machine.acl_policy import DENY, LIST, READ, SNAPSHOT_SAVE, WRITE, Rules

_STAR: Final = "*"
_SLASH: Final = "/"


@dataclass(frozen=True, slots=True)
class Access:
    """The permissions of a request's token.

    `accessor` is the token's accessor ID, or "" if there's no token. `policies` maps each policy's name to its rules.
    `expires_ns` is the token's expiration time in Unix nanoseconds, or 0 if it never expires. `missing` lists the
    token's policies that don't exist yet. `as_of` is the index of the last token or policy change that these
    permissions reflect.
    """

    management: bool = False
    accessor: str = ""
    policies: Mapping[str, Rules] = field(default_factory=dict, hash=False)
    expires_ns: int = 0
    missing: Sequence[str] = field(default=(), compare=False)
    as_of: int = field(default=0, compare=False)

    def agent(self, level: str) -> bool:
        return self._level("agent", level)

    def node(self, level: str) -> bool:
        return self._level("node", level)

    def operator(self, level: str) -> bool:
        return self._level("operator", level)

    def operator_capability(self, capability: str) -> bool:
        """Return whether the token has an operator capability.

        The `write` operator policy implies `snapshot-save`. Any other capability must be granted explicitly.
        """
        given = [word for rules in self.policies.values() for word in rules["operator_capabilities"]]
        if self.management or (capability == SNAPSHOT_SAVE and DENY not in given and self.operator(WRITE)):
            return True
        denied = any(rules["operator"] == DENY for rules in self.policies.values())
        return capability in given and DENY not in given and not denied

    def variable(self, namespace: str, path: str, capability: str) -> bool:
        """Return whether the token has `capability` on a variable. `read` implies `list`."""
        if self.management:
            return True
        given = self._closest(namespace, path)
        return DENY not in given and (capability in given or (capability == LIST and READ in given))

    def any_variable(self, namespace: str) -> bool:
        """Return whether the token has any variable rule for `namespace`. Pass `*` to check every namespace."""
        return self.management or any(
            (namespace == _STAR or _matches(glob, namespace)) and DENY not in words
            for rules in self.policies.values()
            for glob, _, words in rules["variables"]
        )

    def _level(self, kind: str, level: str) -> bool:
        levels = [rules[kind] for rules in self.policies.values()]
        if self.management or DENY in levels:
            return self.management
        return WRITE in levels or (level == READ and READ in levels)

    def _closest(self, namespace: str, path: str) -> Sequence[str]:
        path = path.lstrip(_SLASH)
        best: tuple[bool, int, str, str] | None = None
        given: list[str] = []
        for rules in self.policies.values():
            for namespaces, stored, words in rules["variables"]:
                paths = stored.lstrip(_SLASH)
                if not (_matches(namespaces, namespace) and _matches(paths, path)):
                    continue
                exact = (namespaces, paths) == (namespace, path)
                literal = len(namespaces) + len(paths) - namespaces.count(_STAR) - paths.count(_STAR)
                rank = (exact, literal, namespaces, paths)
                if best is None or rank > best:
                    best = rank
                    given = []
                if rank == best:
                    given += words
        return given


EVERYTHING: Final = Access(management=True)


def _matches(glob: str, text: str) -> bool:
    """Return whether `text` matches `glob`. Parts are matched from left to right, without backtracking."""
    head, *parts = glob.split(_STAR)
    if not parts:
        return glob == text
    *middle, tail = parts
    at = len(head)
    end = len(text) - len(tail)
    if at > end or not text.startswith(head) or not text.endswith(tail):
        return False
    for part in middle:
        found = text.find(part, at, end)
        if found < 0:
            return False
        at = found + len(part)
    return True
