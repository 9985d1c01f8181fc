"""The keys of the conditions that Python programs pass to steps. The parser checks their values in more detail."""

from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from raftsim.scenario.language.argument_types import Duration, Servers

_Excluding = TypedDict("_Excluding", {"not": Servers}, total=False)


class _Bounds(TypedDict, total=False):
    min: Duration
    max: Duration


class _Maximum(TypedDict):
    max: int


class _Since(TypedDict, total=False):
    since: str


class _On(TypedDict):
    on: Servers


class _Unavailable(_Bounds, _Since, total=False):
    client: str


class _Latency(_Since, total=False):
    client: str
    p50: Duration | _Bounds
    p90: Duration | _Bounds
    p99: Duration | _Bounds
    max: Duration | _Bounds


class Condition(_Excluding, _Since, total=False):
    """A condition for `until`, `holds`, and `throughout`, such as `{"leader": "one", "voters": ">= 3"}`."""

    leader: str
    node: Servers
    nodes: Servers
    role: str | Sequence[str]
    converged: bool
    held: str | Mapping[str, int | str]
    exited: str
    term: int | str
    committed: int | str
    commit: int | str
    applied: int | str
    last_index: int | str
    voters: int | str
    client: str
    acked: int | str
    elections: int | str | _Maximum
    unavailable: _Unavailable
    latency: _Latency


class FinalCondition(Condition, total=False):
    """A condition for `check` and `expect`, which may also send requests or check the clients' history."""

    linearizable: bool | str | _Since
    exactly_once: bool | str
    committed_survives: bool | str | _On
    fresh_write: bool | str
    fresh_read: bool | str
    disturbs: str
    config_overlap: bool | str
    peers_json: str
    operator: Mapping[str, Any]
    status: int
    body: object
