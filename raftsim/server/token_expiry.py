"""Expiry of ACL tokens. The leader deletes tokens some time after they expire."""

from typing import Final

from raftsim.machine.acl_commands import delete_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.server.ports import Clock
from raftsim.server.requests import Command, Submit

SCAN_INTERVAL_S: Final = 60.0  # interval between scans for expired tokens
GRACE_PERIOD_S: Final = 3600.0  # how long after expiry a token is deleted
TOKENS_PER_COMMAND: Final = 1000


class TokenExpiry:
    """Deletes expired tokens, which already grant no permissions.

    Both the wall clock and the monotonic clock must agree that a token has expired. On the monotonic clock, this means
    that the server has known about the token for at least the token's full lifetime. Otherwise, a single wrong clock
    could delete valid tokens from all servers.
    """

    def __init__(self, acl: WithAcl, clock: Clock, submit: Submit) -> None:
        self._acl = acl
        self._clock = clock
        self._submit = submit
        self._next_scan = 0.0
        # When this server first saw each token, keyed by the tuples from `WithAcl.token_lifetimes`.
        self._first_seen: dict[tuple[str, int, int], float] = {}

    def tick(self, now: float) -> None:
        """Scan for expired tokens if a scan is due. Call this in every turn while the server is a ready leader."""
        if now < self._next_scan:
            return
        self._next_scan = now + SCAN_INTERVAL_S
        self._first_seen = {token: self._first_seen.get(token, now) for token in self._acl.token_lifetimes()}
        cutoff_ns = self._clock.wall_ns() - GRACE_PERIOD_S * 1e9
        expired = [
            accessor
            for (accessor, created_ns, expires_ns), first_seen in self._first_seen.items()
            if expires_ns <= cutoff_ns and first_seen + (expires_ns - created_ns) / 1e9 + GRACE_PERIOD_S <= now
        ]
        if expired:
            self._submit(Command(delete_command(expired[:TOKENS_PER_COMMAND])), lambda _: None)
