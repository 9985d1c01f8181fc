"""Expiry of ACL tokens: the leader removes tokens some time after they expire."""

from __future__ import annotations

from typing import Final

from raftsim.machine.acl_commands import delete_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.server.ports import Clock
from raftsim.server.requests import Ask, Command

LOOK_S: Final = 60.0  # between two looks for expired tokens
LATE_S: Final = 3600.0  # an expired token is removed so much later
TOKENS_AT_ONCE: Final = 1000


class TokenExpiry:
    """Removes expired tokens; until then they give no rights.

    Two clocks must agree that a token has expired: the wall clock, and the monotonic one, by which this server has
    known the token for its whole life. Otherwise one wrong clock would remove valid tokens from all servers.
    """

    def __init__(self, acl: WithAcl, clock: Clock, ask: Ask) -> None:
        self._acl = acl
        self._clock = clock
        self._ask = ask
        self._next_look = 0.0
        self._since: dict[tuple[str, int, int], float] = {}  # when this server saw a token first, by `WithAcl.lives`

    def tick(self, now: float) -> None:
        """Call in every turn of a leader that is ready."""
        if now < self._next_look:
            return
        self._next_look = now + LOOK_S
        self._since = {life: self._since.get(life, now) for life in self._acl.lives()}
        late_ns = self._clock.wall_ns() - LATE_S * 1e9
        expired = [
            accessor
            for (accessor, made_ns, expires_ns), since in self._since.items()
            if expires_ns <= late_ns and since + (expires_ns - made_ns) / 1e9 + LATE_S <= now
        ]
        if expired:
            self._ask(Command(delete_command(expired[:TOKENS_AT_ONCE])), lambda _: None)
