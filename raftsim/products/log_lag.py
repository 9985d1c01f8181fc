"""Compare the log indexes in saved output, to find the servers that run but don't keep up.

The indexes weren't read at the same instant, so the followers of a busy cluster always seem to trail a little.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from raftsim.products.observed_cluster import Assumption, Observed, Server

_MAX_INDEX: Final = 2**64 - 1
_SMALL_LAG: Final = 250  # the default max_trailing_logs of Nomad and Consul
_LARGE_LAG: Final = 5000  # the entries that etcd keeps for a slow follower after a snapshot
_HUGE_LAG: Final = 100_000  # several minutes of writes in a busy cluster
_LAG_PERCENT: Final = 10  # etcd doesn't promote a learner that lacks more of the log


def parse_index(value: object) -> int | None:
    """Return the log index in a number or a string of digits, or None for any other value."""
    if isinstance(value, str) and value.isdecimal() and len(value) <= len(str(_MAX_INDEX)):
        value = int(value)
    return value if type(value) is int and 0 <= value <= _MAX_INDEX else None


def compare_within(output: Observed) -> Observed:
    """Treat the servers that are far behind the others in the same output as down."""
    autopilot = output.facts.default_autopilot
    normal_lag = autopilot.max_trailing_logs if autopilot else _SMALL_LAG
    newest = newest_index(output.servers)
    limit = min(max(normal_lag, newest * _LAG_PERCENT // 100), _LARGE_LAG)
    return replace(output, servers=tuple(_checked(server, newest, limit) for server in output.servers))


def compare_across(servers: Sequence[Server]) -> tuple[Server, ...]:
    """Treat merged servers that are far behind as down. Their outputs may have been saved minutes apart."""
    newest = newest_index(servers)
    limit = min(max(_LARGE_LAG, newest * _LAG_PERCENT // 100), _HUGE_LAG)
    return tuple(_checked(server, newest, limit) for server in servers)


def newest_index(servers: Sequence[Server]) -> int:
    return max((server.log_index or 0 for server in servers), default=0)


def lag_of(server: Server, newest: int) -> int:
    """Return the number of entries that a server is known to lack, or hasn't applied."""
    missing = 0 if server.leader or server.log_index is None else newest - server.log_index
    return missing + server.unapplied


def _checked(server: Server, newest: int, limit: int) -> Server:
    is_behind = server.up is not False and lag_of(server, newest) > limit
    if is_behind and server.leader:  # If it were down, a model would replace it with a healthy leader.
        return replace(server, may_be_slow=True)
    return replace(server, up=False, assumption=Assumption.BEHIND) if is_behind else server
