"""The roles, faults, and elections of a run. The fields of spans and elections are keys in `report.json`.

Times are in seconds since the start of the run. `to_s` is None for anything that lasted until the end.
"""

from dataclasses import dataclass, field

INTERNAL = {"internal": True}  # marks a field that report.json omits


@dataclass(frozen=True, slots=True)
class Span:
    """A period during which a server had a role or a fault. `what` is the kind, and `detail` describes the specifics.

    The internal fields hold the data behind `detail`, so that no code has to parse it.
    """

    server: str
    what: str
    detail: str
    from_s: float
    to_s: float | None
    term: int | None = field(default=None, metadata=INTERNAL)  # set for a leader or a candidate
    cut_from: tuple[str, ...] = field(default=(), metadata=INTERNAL)  # peers with a cut link in either direction
    # True if at least one peer's link is cut in both directions.
    cut_both_ways: bool = field(default=False, metadata=INTERNAL)
    is_end_recorded: bool = field(default=True, metadata=INTERNAL)  # if false, `to_s` equals `from_s`


@dataclass(frozen=True, slots=True)
class Election:
    """A successful election.

    `stood_s` is when the winner started its campaign. `votes` lists the voters whose replies the winner had received.
    """

    time_s: float
    term: int
    leader: str
    stood_s: float
    votes: tuple[str, ...]
    rivals: tuple[str, ...]
