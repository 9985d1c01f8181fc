"""Helpers for endless streams: regular heartbeats, and noticing when the token's permissions change."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress

from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_machine import POLICIES, ROLES, TOKENS
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_roles import role_ids
from raftsim.server.change_events import ANY, Wanted


class Heartbeat:
    """Tells when to send the next heartbeat: one every `every_s` seconds, whatever else the stream sends."""

    def __init__(self, every_s: float) -> None:
        self._every_s = every_s
        self._clock = asyncio.get_running_loop().time
        self._next_s = self._clock() + every_s

    def due(self) -> bool:
        """Whether to send one now."""
        now_s = self._clock()
        if now_s < self._next_s:
            return False
        self._next_s = now_s + self._every_s
        return True

    async def wait(self, news: asyncio.Event) -> None:
        """Wait for `news`, but only until the next heartbeat."""
        with suppress(TimeoutError):
            async with asyncio.timeout_at(self._next_s):
                await news.wait()


class Rights:
    """Follows the changes of tokens and policies that may change the rights of `access`, and its expiry.

    A policy that the token names and that does not exist yet may change them, too.
    """

    def __init__(self, facts: ServerInfo, access: Access, wake: Callable[[], None]) -> None:
        policies = frozenset([*access.policies, *access.missing])
        topics = {TOKENS: frozenset([access.accessor]), POLICIES: policies, ROLES: frozenset(role_ids(policies))}
        wanted = Wanted(topics, ANY)
        self._follower = facts.events.follow(wanted, access.as_of + 1, wake)
        self._access = access
        self._wall_ns = facts.wall_ns

    def changed(self) -> bool:
        """Whether the client must send a new request. Raises `Gap`."""
        changed = any(batch.index > self._access.as_of for batch in self._follower.take())
        return changed or 0 < self._access.expires_ns <= self._wall_ns()

    def close(self) -> None:
        """Stop following."""
        self._follower.leave()
