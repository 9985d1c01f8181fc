"""Decides what a token may do. A management token may do anything. Other tokens get the union of their policies.

If several policies have a rule for the same thing, their permissions add up, and a `deny` removes all of them. For a
variable only the rule with the closest namespace and path counts: an equal one, else the one with the most characters
besides the stars. A `deny` for it gives no permission, and removes none that another policy gives to the same path,
as in Nomad. In policies that earlier releases stored, it removes them all: an upgrade must not open a closed
variable.

No path of a variable begins with a slash, and policies with such paths are refused. Raftsim 0.1.0 accepted them. In a
stored policy `/app/*` therefore means `app/*`, so that a `deny` protects the variables that it names.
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
    """`accessor` is the token's, "" without a token. `policies` are the rules of each policy, by its name.

    `expires_ns`: when the token expires, in nanoseconds since 1970; 0: never. `missing`: names of its policies that do
    not exist yet. `as_of`: the index of the last change of tokens and policies that these rights include.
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
        """The operator policy `write` implies `snapshot-save`. Nothing implies another capability."""
        given = [word for rules in self.policies.values() for word in rules["operator_capabilities"]]
        if self.management or (capability == SNAPSHOT_SAVE and DENY not in given and self.operator(WRITE)):
            return True
        denied = any(rules["operator"] == DENY for rules in self.policies.values())
        return capability in given and DENY not in given and not denied

    def variable(self, namespace: str, path: str, capability: str) -> bool:
        """`read` implies `list`."""
        if self.management:
            return True
        given = self._closest(namespace, path)
        return DENY not in given and (capability in given or (capability == LIST and READ in given))

    def any_variable(self, namespace: str) -> bool:
        """Whether the token has any rule for variables of the namespace; `*`: of any namespace."""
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
    """Whether `text` matches `glob`. Finds each part from left to right, without backtracking."""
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
