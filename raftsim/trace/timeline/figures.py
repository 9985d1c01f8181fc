"""A run's figures: its outages, its longest write stall, and its commit latency.

docs/reference/failover-figures.md defines them. Times are in seconds since the start of the run. A figure that wasn't
measured is None.
"""

from dataclasses import dataclass
from typing import Any

from raftsim.trace.timeline.write_stalls import WriteStall


@dataclass(frozen=True, slots=True)
class InjectedFault:
    """A fault, or an operator's request that can move the leadership. `server` is "" if there's no single target."""

    name: str
    server: str
    at_s: float

    def __str__(self) -> str:
        return f"{self.name} {self.server}".rstrip()


@dataclass(frozen=True, slots=True)
class Outage:
    """A period in which no leader could commit.

    `precision_s` is the largest possible error in its start and its length. `fault` is the last one before it.
    `next_leader` is None if the outage lasted until the end of the run.
    """

    start_s: float
    length_s: float
    precision_s: float
    fault: InjectedFault | None
    old_leader: str
    next_leader: str | None

    @property
    def ended(self) -> bool:
        """Whether a leader could commit again before the end of the run."""
        return self.next_leader is not None

    @property
    def end_s(self) -> float:
        """When the outage or the run ended."""
        return self.start_s + self.length_s


@dataclass(frozen=True, slots=True)
class Figures:
    """What a run cost in availability, from `first_leader_s`, when a leader could first commit, to `end_s`.

    `precision_s` covers every outage's error, and the longest outage that could have gone unnoticed. `write_stall`,
    `commit_latency_s`, and `acknowledged_writes` only cover the writes that raftsim sent.
    """

    end_s: float | None = None
    first_leader_s: float | None = None
    outages: tuple[Outage, ...] | None = None
    precision_s: float | None = None
    write_stall: WriteStall | None = None
    elections: int | None = None
    acknowledged_writes: int | None = None
    last_fault: InjectedFault | None = None
    commit_latency_s: float | None = None

    @property
    def no_leader_s(self) -> float | None:
        """The total time without a leader that could commit."""
        return None if self.outages is None else sum((outage.length_s for outage in self.outages), 0.0)

    @property
    def write_stall_s(self) -> float | None:
        """The length of the longest write stall."""
        return None if self.write_stall is None else self.write_stall.length_s

    def plain(self) -> dict[str, Any]:
        """Return the figures as JSON data, with the same keys as in `raftsim run -json`."""
        return {
            "first_leader_s": _rounded(self.first_leader_s),
            "end_s": _rounded(self.end_s),
            "no_leader_s": _rounded(self.no_leader_s),
            "outages": None if self.outages is None else list(map(_plain_outage, self.outages)),
            "precision_s": _rounded(self.precision_s),
            "write_stall_s": _rounded(self.write_stall_s),
            "write_stall": self.write_stall and _plain_stall(self.write_stall),
            "commit_latency_s": _rounded(self.commit_latency_s),
            "elections": self.elections,
            "acknowledged_writes": self.acknowledged_writes,
            "last_fault": _plain_fault(self.last_fault),
        }


def _plain_outage(outage: Outage) -> dict[str, Any]:
    return {
        "start_s": _rounded(outage.start_s),
        "length_s": _rounded(outage.length_s),
        "precision_s": _rounded(outage.precision_s),
        "ended": outage.ended,
        "fault": _plain_fault(outage.fault),
        "old_leader": outage.old_leader,
        "next_leader": outage.next_leader,
    }


def _plain_fault(fault: InjectedFault | None) -> dict[str, Any] | None:
    if fault is None:
        return None
    return {"name": fault.name, "server": fault.server or None, "at_s": _rounded(fault.at_s)}


def _plain_stall(stall: WriteStall) -> dict[str, Any]:
    return {"start_s": _rounded(stall.start_s), "length_s": _rounded(stall.length_s), "ended": stall.ended}


def _rounded(seconds: float | None) -> float | None:
    return None if seconds is None else round(seconds, 6)
