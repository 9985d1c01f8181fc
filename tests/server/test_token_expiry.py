"""The leader removes expired tokens only when two clocks agree."""

from __future__ import annotations

from typing import Any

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
