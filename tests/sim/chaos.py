"""A random schedule of faults with extra requests, watched by two more independent checkers."""

from collections import Counter
from dataclasses import replace
from random import Random

from raftsim.bughunt.swarm.blocks import find_block
from raftsim.bughunt.swarm.client_requests import get, index_of, put
from raftsim.bughunt.swarm.final_repair import recover, repair
from raftsim.bughunt.swarm.plan_generator import GAPS_S, generate
from raftsim.bughunt.swarm.storm import BURST, Storm
from raftsim.server.requests import Outcome, Request
from raftsim.sim.server_config import Observer
from raftsim.storm.cluster_queries import all_voters_have_their_disks
from raftsim.storm.run_setup import Setup
from raftsim.trace.events import Event
from tests.check.slow_invariants import SlowInvariants


class RealTime:
    """Linearizability by the order of the log: an operation sees no older state than was known before it.

    Each key's versions are log indexes. If every operation's version is at least the highest of all that ended before
    it started (and above it, for a write), then the order of versions is a witness: the history is linearizable.
    """

    def __init__(self) -> None:
        self._known: Counter[str] = Counter()  # key -> highest version seen by an operation that has ended

    def began(self, key: str) -> int:
        return self._known[key]

    def ended(self, key: str, floor: int, version: int, *, write: bool) -> None:
        assert version > floor if write else version >= floor, f"{key}: version {version} after {floor} was known"
        self._known[key] = max(self._known[key], version)


KEYS = 4
CHECK_EVERY = 3_000  # events


class Chaos(Storm):
    """Run it with `run_and_recover`. `outcomes` counts how requests ended."""

    def __init__(self, seed: int, *observers: Observer) -> None:
        self.outcomes: Counter[str] = Counter()
        self.slow_invariants = SlowInvariants()
        self._events = 0
        self._real_time = RealTime()
        self._writes = 0
        self.rng = Random(f"{seed}/requests")
        super().__init__(seed, Setup(**generate(seed, 0).setup), [self._watch, *observers])

    def inject_faults(self, for_s: float) -> None:
        """Run the seed's storm without its restores, which only the swarm's own checks know about."""
        plan = generate(self.world.seed, for_s)
        self._send_requests()
        self.run(replace(plan, steps=tuple(step for step in plan.steps if step.action != "restore")))
        self.locks.stop()

    def run_and_recover(self, for_s: float) -> None:
        """Inject faults for `for_s` seconds, then clear them and require the cluster to recover."""
        self.inject_faults(for_s)
        dead = self.losses.dead
        repair(self.world, dead, self.losses.corrupt)
        if (block := find_block(self.world, self.losses)) is not None:
            assert block.unavoidable, block
        else:
            recover(self.world, retire=not self.setup.protected, dead=dead)
            assert self.world.run_until(lambda: all_voters_have_their_disks(self.world, dead), 10), (
                "a vote is not given back"
            )
        assert self.slow_invariants.check() == []

    def _send_requests(self) -> None:
        for _ in range(self.rng.choice([0, 1, 1, 4])):
            self._ask_one(self.rng.choice(self.world.names))
        self._after(self.rng.choice(GAPS_S), self._send_requests)

    def burst(self, server: str) -> None:
        for _ in range(BURST):
            self._ask_one(server)

    def _ask_one(self, name: str) -> None:
        key = f"k{self.rng.randrange(KEYS)}"
        floor = self._real_time.began(key)
        write = self.rng.random() < 0.6

        def done(outcome: Outcome) -> None:
            self.outcomes[outcome.kind] += 1
            if outcome.kind == "ok":
                self._real_time.ended(key, floor, index_of(outcome), write=write)

        self._writes += 1
        request: Request = put(key, str(self._writes)) if write else get(key)
        self.world.submit(name, request, done)

    def _watch(self, event: Event) -> None:
        self.slow_invariants.observe(event)
        self._events += 1
        if self._events % CHECK_EVERY == 0:
            assert self.slow_invariants.check() == []
