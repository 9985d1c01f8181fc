"""The result of one seed, and the signature that distinguishes one failure from another."""

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from math import inf
from typing import Any, Final

from raftsim.report.sweep_result import COMMIT_LATENCY

PASS: Final = "pass"
FAILED: Final = "failed"  # an invariant or an expectation was violated
VACUOUS: Final = "vacuous"  # the run was vacuous, or its result couldn't be decided
BLOCKED: Final = "blocked"  # a membership change unavoidably blocked the cluster

_SIGNATURE_LENGTH: Final = 160  # the maximum length of a signature
# An apostrophe that's attached to a word, as in "can't" or "n1's", doesn't open or close a quoted value.
_QUOTED: Final = re.compile(r"(?<!\w)b?'(?:[^'\\]|\\.|(?<=\w)'(?=\w))*'(?!\w)|b?\"(?:[^\"\\]|\\.)*\"")
_NAME: Final = re.compile(
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b"  # a server ID in Raft protocol 3
    r"|\b\d+\.\d+\.\d+\.\d+:\d+\b"
    r"|\b[nc]\d+(?:\.\d+)?\b"
    r"|(?<![\w#])-?\d[\d,]*(?:\.\d+)?(?:e-?\d+)?\b"
)
# What a failed condition observed, which depends on the seed. A condition's text ends with a brace.
_MISMATCHES: Final = re.compile(r"(\} (?:does not hold|no longer holds|timed out after [^:]+)): .*")
_RUN: Final = re.compile(r"#(?:(?:, | and |-)#)+")


@dataclass(frozen=True, slots=True)
class Figure:
    """A duration that one seed measured. If it's `ongoing`, the run ended during an outage or a stall."""

    seconds: float
    ongoing: bool = False


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one seed. `failed_check` and `text` explain a failure, and `facts` counts rare events.

    `drawn` holds the run's random choices, if it made any. Every field except `wall_s` is identical on every machine.
    """

    seed: int
    verdict: str
    failed_check: str = ""
    text: str = ""
    facts: Mapping[str, int] = field(default_factory=dict)
    drawn: Mapping[str, Any] = field(default_factory=dict)
    events: int = 0
    virtual_s: float = 0.0
    digest: str = ""
    wall_s: float = 0.0
    problem: str | None = None  # `text` without the cluster state, if it has one; not part of the JSON
    figures: Mapping[str, Figure | None] = field(default_factory=dict, kw_only=True)  # None if it wasn't measured
    cut_short: bool = field(default=False, kw_only=True)  # whether the figures may miss what the scenario measures
    caveat: str = field(default="", kw_only=True)  # why the figures may not mean what the user thinks
    varied: Mapping[str, str] = field(default_factory=dict, kw_only=True)  # the group of each value from `vary`

    @property
    def signature(self) -> str:
        """The failed check and its message, without the details that vary between seeds with the same bug."""
        return signature(self.failed_check, self.text if self.problem is None else self.problem)

    def could_grow(self, name: str) -> bool:
        """Whether the run ended too early to limit a figure. The commit latency is a median, which doesn't grow."""
        return self.cut_short and not (name == COMMIT_LATENCY and self.figures.get(name) is not None)

    def cost_s(self, name: str) -> float | None:
        """Return a figure for ranking the run. It's infinite if the run is unfinished, and None if it doesn't apply."""
        figure = self.figures.get(name)
        if self.could_grow(name) or (figure is not None and figure.ongoing):
            return inf
        return None if figure is None else figure.seconds

    def plain(self) -> dict[str, Any]:
        """Return the result as JSON data."""
        values = asdict(self)
        del values["problem"]
        return {"schema": "raftsim.seed/1", "signature": self.signature, **values}


def signature(failed_check: str, text: str) -> str:
    """Return `failed_check: text`, masked and shortened.

    Pass a `text` without the cluster state, which varies between runs with the same bug.
    """
    line = f"{failed_check}: {masked(_MISMATCHES.sub(r'\1', text))}".replace("()", "(#)").replace("(none)", "(#)")
    return line if len(line) <= _SIGNATURE_LENGTH else f"{line[: _SIGNATURE_LENGTH - 1]}…"


def masked(text: str) -> str:
    """Return `text` on one line, with a `#` for every number, name, ID, quoted value, or list of these."""
    return _RUN.sub("#", _NAME.sub("#", _QUOTED.sub("#", " ".join(text.split()))))
