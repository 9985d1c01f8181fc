"""One statement about the logs, with its confidence and evidence."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from raftsim.ops.logs.catalog import KnownCause
from raftsim.ops.logs.events import Event
from raftsim.ops.logs.incidents import Incident
from raftsim.ops.logs.log_line import LogLine
from raftsim.ops.why.findings import Confidence

Quote = Event | LogLine


class Verdict(StrEnum):
    """Whether a conclusion shows a fault. The values are public."""

    FAULT = "fault"
    UNEXPLAINED = "unexplained"
    HARMLESS = "harmless"


@dataclass(slots=True, kw_only=True, eq=False)
class Conclusion:
    """A cause or a symptom that the logs show."""

    cause: KnownCause
    confidence: Confidence
    servers: tuple[str, ...]
    """The servers that have the problem. A server that only reports another's failure isn't one of them."""
    values: Mapping[str, str]
    """The values for the cause's templates."""
    evidence: list[Quote]
    start: float
    end: float
    is_ongoing: bool
    product: str
    distribution: str = ""
    has_recovered: bool = False
    """Whether a line shows that the problem ended. It may also just stop being logged."""
    is_harmless: bool = False
    is_fatal: bool = False
    """Whether a server exited with this error."""
    is_incidental: bool = False
    """Whether a working server could log this too, as when a single request fails."""
    is_generic: bool = False
    """Whether the cause was inferred from a phrase that other problems also produce."""
    has_repair_target: bool = True
    """Whether the logs show which server or data a destructive repair would have to apply to."""
    incident: Incident | None = None
    """The elections and failures around the conclusion, if it was drawn from them."""
    repeats: list[Conclusion] = field(default_factory=list)
    """Later incidents with the same cause and servers."""
    related: list[Conclusion] = field(default_factory=list)
    """The symptoms that this conclusion accounts for."""
    notes: list[tuple[str, Quote]] = field(default_factory=list)
    """Explanations of harmless lines from the same time."""

    @property
    def is_symptom(self) -> bool:
        return self.confidence is Confidence.SYMPTOM

    @property
    def has_ended(self) -> bool:
        return self.has_recovered and not self.is_ongoing

    @property
    def verdict(self) -> Verdict:
        if self.is_harmless:
            return Verdict.HARMLESS
        return Verdict.UNEXPLAINED if self.is_symptom else Verdict.FAULT
