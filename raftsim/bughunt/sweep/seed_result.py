"""The result of one seed, the signature that tells different failures apart, and the tally of a sweep."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Final

# The result of one seed, and the signature that tells different failures apart.

PASS: Final = "pass"
FAILED: Final = "failed"  # an invariant or an expectation was violated
VACUOUS: Final = "vacuous"  # the run proves nothing, or could not be decided
BLOCKED: Final = "blocked"  # a membership change blocked the cluster, and no leader could have avoided that

_SHOWN: Final = 160  # characters of a signature
_STATE: Final = "; there is: "  # the rest of the text describes the cluster at that moment
_QUOTED: Final = re.compile(r"b?'(?:[^'\\]|\\.)*'|b?\"(?:[^\"\\]|\\.)*\"")
_NAME: Final = re.compile(
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b"  # an id in raft protocol 3
    r"|\b\d+\.\d+\.\d+\.\d+:\d+\b"
    r"|\b[nc]\d+(?:\.\d+)?\b"
    r"|(?<![\w#])-?\d[\d,]*(?:\.\d+)?(?:e-?\d+)?\b"
)
_RUN: Final = re.compile(r"#(?:(?:, | and |-)#)+")


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one seed. `judge` and `text` explain a failure. `facts` counts rare events.

    `drawn` has the random choices of the run, if the seed draws any. Every field but `wall_s` is the same on every
    machine.
    """

    seed: int
    verdict: str
    judge: str = ""
    text: str = ""
    facts: Mapping[str, int] = field(default_factory=dict)
    drawn: Mapping[str, Any] = field(default_factory=dict)
    events: int = 0
    virtual_s: float = 0.0
    digest: str = ""
    wall_s: float = 0.0

    @property
    def signature(self) -> str:
        """The judge, and the text without the details that differ between two seeds with the same bug."""
        return signature(self.judge, self.text)

    def plain(self) -> dict[str, Any]:
        """The result as JSON values."""
        return {"schema": "raftsim.seed/1", "signature": self.signature, **asdict(self)}


def signature(judge: str, text: str) -> str:
    """`judge: text` in one line, with `#` for every number, name, id and quoted value, or a row of them, even none."""
    text = " ".join(text.partition(_STATE)[0].split())
    text = _RUN.sub("#", _NAME.sub("#", _QUOTED.sub("#", text))).replace("()", "(#)")
    whole = f"{judge}: {text}"
    return whole if len(whole) <= _SHOWN else f"{whole[: _SHOWN - 1]}…"


# The combined results of many seeds. They do not depend on the order in which results arrive.

MAX_GROUPS: Final = 1_000  # kinds of failures; the rest is counted together
OTHERS: Final = "others: too many different ones to be told apart"


@dataclass(slots=True)
class Group:
    """Runs that ended with the same signature. `judge` and `text` are those of the lowest seed."""

    verdict: str
    judge: str
    text: str
    seeds: list[int]

    def add(self, result: Result) -> None:
        if result.seed < min(self.seeds):
            self.judge, self.text = result.judge, result.text
        self.seeds.append(result.seed)


@dataclass(slots=True)
class Tally:
    """`seen`: for each rare event, the number of seeds that showed it, and the lowest of them."""

    done: set[int] = field(default_factory=set)
    passed: int = 0
    groups: dict[str, Group] = field(default_factory=dict)
    seen: dict[str, tuple[int, int]] = field(default_factory=dict)
    events: int = 0
    virtual_s: float = 0.0
    work_s: float = 0.0  # of all processes together

    def add(self, result: Result) -> None:
        """Count a result. A seed that was counted before does not count again."""
        if result.seed in self.done:
            return
        self.done.add(result.seed)
        self.passed += result.verdict == PASS
        self.events += result.events
        self.virtual_s += result.virtual_s
        self.work_s += result.wall_s
        for fact, times in result.facts.items():
            if times:
                count, first = self.seen.get(fact, (0, result.seed))
                self.seen[fact] = count + 1, min(first, result.seed)
        if result.verdict != PASS:
            self._group(result)

    def _group(self, result: Result) -> None:
        name = result.signature
        if name not in self.groups and len(self.groups) >= MAX_GROUPS and result.verdict != BLOCKED:
            name = OTHERS
        if name in self.groups:
            self.groups[name].add(result)
        else:
            self.groups[name] = Group(result.verdict, result.judge, result.text, [result.seed])

    def count(self, verdict: str) -> int:
        """How many runs ended with a verdict other than `pass`."""
        return sum(len(group.seeds) for group in self.groups.values() if group.verdict == verdict)

    def blocked_seeds(self) -> list[int]:
        """Return the seeds that ended in an unavoidable block, in order."""
        return sorted(seed for group in self.groups.values() if group.verdict == BLOCKED for seed in group.seeds)

    def ordered(self) -> list[tuple[str, Group]]:
        """The groups of failed and vacuous runs: violations first, frequent ones before rare ones."""
        return sorted(
            ((name, group) for name, group in self.groups.items() if group.verdict != BLOCKED),
            key=lambda item: (item[1].verdict != FAILED, -len(item[1].seeds), min(item[1].seeds)),
        )

    def plain(self) -> dict[str, Any]:
        """The tally as JSON values, for `from_plain`."""
        groups = {name: [group.verdict, group.judge, group.text, group.seeds] for name, group in self.groups.items()}
        numbers = {"passed": self.passed, "events": self.events, "virtual_s": self.virtual_s, "work_s": self.work_s}
        return {"done": ranges(self.done), **numbers, "groups": groups, "seen": self.seen}

    @staticmethod
    def from_plain(plain: dict[str, Any]) -> Tally:
        """Raises KeyError, TypeError or ValueError for a value that is no tally."""
        tally = Tally({seed for first, last in plain["done"] for seed in range(first, last + 1)})
        tally.passed, tally.events = int(plain["passed"]), int(plain["events"])
        tally.virtual_s, tally.work_s = float(plain["virtual_s"]), float(plain["work_s"])
        tally.groups = {
            name: Group(verdict, judge, text, list(seeds))
            for name, (verdict, judge, text, seeds) in plain["groups"].items()
        }
        tally.seen = {fact: (int(count), int(first)) for fact, (count, first) in plain["seen"].items()}
        return tally


def ranges(seeds: Iterable[int]) -> list[tuple[int, int]]:
    """The seeds as ranges (first, last) without gaps."""
    ranges: list[tuple[int, int]] = []
    for seed in sorted(seeds):
        if ranges and ranges[-1][1] == seed - 1:
            ranges[-1] = ranges[-1][0], seed
        else:
            ranges.append((seed, seed))
    return ranges
