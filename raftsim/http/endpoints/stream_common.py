"""Helpers for long-lived streams, which send periodic heartbeats and watch for changes to the token's permissions."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import Final

from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_machine import POLICIES, ROLES, TOKENS
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_roles import role_ids
from raftsim.server.change_events import ANY, EventFilter

_MIN_WAIT_S: Final = 0.01  # The loop's clock may not advance in a shorter wait.


class Heartbeat:
    """Schedules a heartbeat every `interval_s` seconds, regardless of what else the stream sends."""

    def __init__(self, interval_s: float) -> None:
        self._interval_s = interval_s
        self._clock = asyncio.get_running_loop().time
        self._next_s = self._clock() + interval_s

    def due(self) -> bool:
        """Return whether a heartbeat is due, and if so, schedule the next one."""
        now_s = self._clock()
        if now_s < self._next_s:
            return False
        self._next_s = now_s + self._interval_s
        return True

    async def wait(self, wakeup: asyncio.Event, timeout_s: float = inf) -> None:
        """Wait until `wakeup` is set, the next heartbeat is due, or `timeout_s` has passed."""
        with suppress(TimeoutError):
            async with asyncio.timeout_at(min(self._next_s, self._clock() + timeout_s)):
                await wakeup.wait()


class PermissionWatcher:
    """Watches for token expiration, and for token, policy, or role changes that could affect `access`.

    This includes policies that the token refers to but that don't exist yet.
    """

    def __init__(self, info: ServerInfo, access: Access, wake: Callable[[], None]) -> None:
        policies = frozenset([*access.policies, *access.missing])
        topics = {TOKENS: frozenset([access.accessor]), POLICIES: policies, ROLES: frozenset(role_ids(policies))}
        subscription = EventFilter(topics, ANY)
        self._follower = info.events.follow(subscription, access.as_of + 1, wake)
        self._access = access
        self._wall_ns = info.wall_ns
        self._has_changed = False
        self.changed()  # Read the buffer now, before a write can drop its oldest batch.

    def changed(self) -> bool:
        """Return whether the permissions may have changed, in which case the client must reconnect.

        Raises `Gap` if some changes were missed.
        """
        self._has_changed |= any(batch.index > self._access.as_of for batch in self._follower.take())
        return self._has_changed or 0 < self._access.expires_ns <= self._wall_ns()

    def until_expiry_s(self) -> float:
        """Return how long to wait for the token to expire, which no change announces."""
        expires_ns = self._access.expires_ns
        return max((expires_ns - self._wall_ns()) / 1e9, _MIN_WAIT_S) if expires_ns else inf

    def close(self) -> None:
        """Stop watching for changes."""
        self._follower.leave()
