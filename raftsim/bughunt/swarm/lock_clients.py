"""Clients that compete for one variable lock, and the checks that it's exclusive and that it expires.

`ClientRules` also compares each of a leader's decisions with what these clients were promised.
"""

from collections import Counter
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from random import Random
from typing import Final

from raftsim.bughunt.swarm.coverage import LOCK_EXPIRED, LOCK_PASSED_ON
from raftsim.bughunt.swarm.final_repair import SERVICE, elected, require
from raftsim.machine.variable_commands import MIN_TTL_NS, acquire_command, release_command
from raftsim.server.requests import OK, UNKNOWN, Command, Outcome, RenewLock
from raftsim.sim.workload import NAMESPACE
from raftsim.sim.world import World

MUTUAL_EXCLUSION: Final = "mutual exclusion"

PATH: Final = "lock"
LEASE_S: Final = 2 * MIN_TTL_NS / 1e9  # A lease is lost after twice its TTL.
LOCK_DELAY_NS: Final = 10**8
RETRY_S: Final = 1.0  # between renewals, and between attempts
_LATENESS_S: Final = (-0.5, 0.05, 0.05)  # of a holder's last renewal


@dataclass(slots=True)
class _Holder:
    """A client that may rely on the lock from `acquired` to `valid_until`. `token` is its fencing token."""

    id: str
    rng: Random
    done_at: float
    releases: bool
    valid_until: float
    acquired: float = 0.0
    token: int = 0


class LockClients:
    """`clock_drift` is the fraction by which a server's clock may run fast. `seen` counts rare events."""

    def __init__(self, world: World, clock_drift: float, seen: Counter[str]) -> None:
        self._world = world
        self._lease_s = LEASE_S / (1 + clock_drift)
        self._seen = seen
        self._holders: list[_Holder] = []
        self._attempts = 0
        self._stopped = False

    def hold(self, server: str, for_s: float, rng: Random, *, releases: bool) -> None:
        """Try once to acquire the lock. Renew it for `for_s` seconds, and then release or abandon it."""
        now = self._world.now
        self._attempts += 1
        holder = _Holder(f"holder-{self._attempts}", rng, now + for_s, releases, valid_until=now + self._lease_s)
        command = acquire_command(NAMESPACE, PATH, None, round(now * 1e9), holder.id, MIN_TTL_NS, LOCK_DELAY_NS)
        self._world.submit(server, Command(command), partial(self._on_acquire, holder))

    def stop(self) -> None:
        """Make every holder abandon the lock."""
        self._stopped = True

    def require_available(self) -> None:
        """Require a healthy cluster to give the lock to a new client once the last lease has expired."""
        if not self._attempts:
            return
        world, holders, start = self._world, len(self._holders), self._world.now
        while len(self._holders) == holders:
            # An election restarts the lease, and the removal of a leader may still be pending.
            require(world, world.now < start + 3 * LEASE_S, SERVICE, "an abandoned lock never expired")
            self.hold(elected(world), 0, Random(0), releases=False)
            world.run(RETRY_S)
        if world.now > start + 2 * RETRY_S:
            self._seen[LOCK_EXPIRED] += 1
        self._release(self._holders[-1], elected(world))
        world.run(RETRY_S)

    def check(self) -> None:
        """Require that clients held the lock one at a time, in the order of their fencing tokens."""
        for earlier, later in pairwise(sorted(self._holders, key=lambda holder: holder.token)):
            self._seen[LOCK_PASSED_ON] += 1
            problem = (
                f"the lock was acquired with token {later.token} at {later.acquired:.6f} s, but the holder of token "
                f"{earlier.token} could rely on it until {earlier.valid_until:.6f} s"
            )
            is_exclusive = earlier.token < later.token and earlier.valid_until <= later.acquired
            require(self._world, is_exclusive, MUTUAL_EXCLUSION, problem)

    def _on_acquire(self, holder: _Holder, outcome: Outcome) -> None:
        if _succeeded(outcome):
            holder.acquired, holder.token = self._world.now, outcome.value["index"]
            self._holders.append(holder)
            self._schedule(holder)
        elif outcome.kind == UNKNOWN:
            self._retry_release(holder, outcome)

    def _schedule(self, holder: _Holder) -> None:
        delay_s = min(max(holder.done_at - self._world.now, 0.0), RETRY_S)
        self._world.after(delay_s, partial(self._renew_or_finish, holder, is_done=delay_s < RETRY_S))

    def _renew_or_finish(self, holder: _Holder, *, is_done: bool) -> None:
        if self._stopped:
            return
        world = self._world
        server = holder.rng.choice(world.names)
        if not is_done:
            self._renew(holder, server)
            self._schedule(holder)
        elif holder.releases:
            self._release(holder, server)
        else:  # Like a paused process, it renews once more, just before or just after its lease ends.
            expires_at = holder.valid_until - self._lease_s + LEASE_S
            delay_s = expires_at + holder.rng.choice(_LATENESS_S) - world.now
            world.after(max(delay_s, 0.0), partial(self._renew, holder, server))

    def _renew(self, holder: _Holder, server: str) -> None:
        if not self._stopped:
            renewal = RenewLock(NAMESPACE, PATH, holder.id)
            self._world.submit(server, renewal, partial(self._on_renewal, holder, self._world.now))

    def _on_renewal(self, holder: _Holder, sent: float, outcome: Outcome) -> None:
        if _succeeded(outcome) and self._world.now < holder.valid_until:
            holder.valid_until = max(holder.valid_until, sent + self._lease_s)

    def _release(self, holder: _Holder, server: str) -> None:
        now = self._world.now
        holder.valid_until = min(holder.valid_until, now)
        command = release_command(NAMESPACE, PATH, round(now * 1e9), holder.id)
        self._world.submit(server, Command(command), partial(self._retry_release, holder))

    def _retry_release(self, holder: _Holder, outcome: Outcome) -> None:
        if outcome.kind != OK:
            self._world.after(RETRY_S, partial(self._renew_or_finish, holder, is_done=True))


def _succeeded(outcome: Outcome) -> bool:
    return outcome.kind == OK and outcome.value["result"] == "ok"
