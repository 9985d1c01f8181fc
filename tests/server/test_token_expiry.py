"""The leader removes expired tokens only when two clocks agree."""

from typing import Any

import pytest

from raftsim.machine.acl_commands import add_command, delete_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.acl_records import Token
from raftsim.machine.standard import standard_machine
from raftsim.server.requests import Command
from raftsim.server.token_expiry import GRACE_PERIOD_S, SCAN_INTERVAL_S, TokenExpiry

HOUR_S = 3600
ACCESSOR = "00000001-2222-3333-4444-555555555555"


class Clocks:
    """A server's clocks, of which the wall clock may be wrong."""

    def __init__(self) -> None:
        self.now_s = 0.0
        self.ahead_s = 0.0

    def wall_ns(self) -> int:
        return round((self.now_s + self.ahead_s) * 1e9)


def removals(clocks: Clocks, made_s: float, hours: float) -> list[Any]:
    """Return the commands that a leader submits within `hours`, given a token with an eight-hour lifetime."""
    acl, asked = WithAcl(standard_machine()), []
    times = round(made_s * 1e9), round((made_s + 8 * HOUR_S) * 1e9)
    token = Token(ACCESSOR, ACCESSOR, "", "client", ("p",), False, *times, 0, 0, 0)  # noqa: FBT003
    acl.apply(2, add_command(token))
    expiry = TokenExpiry(acl, clocks, lambda request, _: asked.append(request))  # type: ignore[arg-type]
    while clocks.now_s < hours * HOUR_S:
        expiry.tick(clocks.now_s)
        clocks.now_s += SCAN_INTERVAL_S
    return asked


def test_expired_token_is_removed_after_a_grace_period() -> None:
    late = GRACE_PERIOD_S / HOUR_S
    assert removals(Clocks(), 0, 8 + late) == []
    assert removals(Clocks(), 0, 8 + late + 0.1)[0] == Command(delete_command([ACCESSOR]))


def test_wrong_clock_on_the_leader_removes_nothing() -> None:
    clocks = Clocks()
    clocks.ahead_s = 9 * HOUR_S
    assert removals(clocks, 0, 8) == []


def test_wrong_clock_on_another_server_removes_nothing() -> None:
    """The token was created by a clock that runs ahead, so the leader still sees it as valid after its lifetime."""
    assert removals(Clocks(), 9 * HOUR_S, 17) == []


def removal_times(scans: list[float], *, created_s: int) -> list[float]:
    """Tick at each time in `scans`, and return the times at which a token with a two-hour lifetime is deleted."""
    acl, clocks, times = WithAcl(standard_machine()), Clocks(), []
    lifetime = created_s * 10**9, (created_s + 2 * HOUR_S) * 10**9
    acl.apply(2, add_command(Token(ACCESSOR, ACCESSOR, "", "client", ("p",), False, *lifetime, 0, 0, 0)))  # noqa: FBT003
    expiry = TokenExpiry(acl, clocks, lambda *_: times.append(clocks.now_s))  # type: ignore[arg-type]
    for now in scans:
        clocks.now_s = now
        expiry.tick(now)
    return times


@pytest.mark.parametrize(("first_seen", "created_s"), [(1000, 500), (500, 1000)], ids=["monotonic clock", "wall clock"])
def test_token_is_removed_an_hour_after_expiry_on_the_later_clock(first_seen: int, created_s: int) -> None:
    due = 1000 + 3 * HOUR_S
    assert removal_times([first_seen, due - 0.5], created_s=created_s) == []
    assert removal_times([first_seen, due], created_s=created_s) == [due]
    assert removal_times([first_seen, due + 7], created_s=created_s) == [due + 7]


def test_uncommitted_removal_is_retried_once_per_minute() -> None:
    due = 3 * HOUR_S
    assert removal_times([0, due, due + 59.5, due + 60, due + 61], created_s=0) == [due, due + 60]
