"""Generates the rounds of a storm, without running anything. docs/reference/swarm-plans.md describes the actions."""

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Any, Final, NamedTuple

from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.sim.disk import RECORDS
from raftsim.storm.fault_menu import draw_server_fault, fault_arguments
from raftsim.storm.fault_mix import FaultMix
from raftsim.storm.milestones import CHANGE, SUBJECT
from raftsim.storm.run_setup import MAX_SERVERS, Setup
from raftsim.storm.setup_generator import COMMAND_LIMIT_BYTES

GAPS_S: Final = (0.001, 0.01, 0.1, 0.4)  # between rounds
OPS: Final = (VOTER, VOTER, LEARNER, REMOVE)
REPAIR_PROBABILITY: Final = 0.15


class DrawnAction(NamedTuple):
    name: str
    arguments: dict[str, Any]


class Rounds:
    """Draws faults, repairs, and requests for the servers in `names`, which grows when a round adds a server."""

    def __init__(self, rng: Random, mix: FaultMix, setup: Setup, names: Sequence[str]) -> None:
        self.names = list(names)
        self._rng = rng
        self._mix = mix
        self._setup = setup
        self._settings = setup.settings
        self._actions: list[DrawnAction] = []

    def draw(self) -> list[DrawnAction]:
        """Return the next round's actions, which all happen at the same time."""
        self._actions = []
        self._break_or_repair()
        self._add_other_faults()
        self._add_requests()
        return self._actions

    def _break_or_repair(self) -> None:
        """Either repair the cluster or inject at most one fault."""
        mix, server = self._mix, self._server()
        choices: list[tuple[float, Callable[[], None]]] = [
            (REPAIR_PROBABILITY, partial(self._add, "repair")),
            (mix.crash, partial(self._crash, server=server)),
            (mix.cut, partial(self._cut_links, server)),
            (mix.pause, partial(self._add, "pause", server=server)),
            (mix.change, partial(self._change, server)),
            (mix.transfer, partial(self._transfer, server)),
            (mix.wipe, self._lose_disks),
        ]
        roll = self._rng.random()
        for probability, add in choices:
            if roll < probability:
                add()
                return
            roll -= probability

    def _add_other_faults(self) -> None:
        rng = self._rng
        if self._chance(self._mix.disk_fault):
            fault = draw_server_fault(rng, self._server(), has_files=self._setup.disk_form != RECORDS)
            self._add("inject", **fault_arguments(fault))
        if self._setup.clock_drift and self._chance(0.1):
            self._add("clock", server=self._server(), drift_share=rng.choice([0, 1, rng.random()]))
        if self._chance(self._mix.leader_fault):
            rng.choice([self._clog_leader, self._isolate_leader])()

    def _add_requests(self) -> None:
        rng = self._rng
        if self._chance(self._mix.burst):
            self._add("burst", server=self._server())
        if self._chance(0.02):
            self._add("write", server=self._server(), size=COMMAND_LIMIT_BYTES)
        if self._chance(self._mix.lock):
            for_s = rng.choice([0.01, 0.1, 0.5, 0.5, 3, 25])
            self._add("lock", server=self._server(), for_s=for_s, release=self._chance(0.9))
        if self._chance(self._mix.restore):
            self._add(rng.choice(["save", "restore"]), server=self._server())

    def _crash(self, **arguments: Any) -> None:
        if self._chance(self._mix.windows):
            arguments["down_s"] = self._settings.election_timeout_min_s * self._rng.uniform(0.5, 2)
        self._add(self._mix.outage, **arguments)

    def _cut_links(self, server: str) -> None:
        match self._rng.randrange(4):
            case 0:
                self._add("isolate", server=server)
            case 1:
                self._add("refuse", server=server)
            case 2:
                self._add("isolate", server=server, peer=self._server())
            case _:
                self._add("cut", server=server, peer=self._server())

    def _change(self, server: str) -> None:
        """Request one to three membership changes together. Changing more than one vote requires joint consensus."""
        rng, names = self._rng, self.names
        self._maybe_interrupt_change()
        if len(names) < MAX_SERVERS and self._chance(0.3):
            names.append(f"n{len(names) + 1}")
            self._add("add", name=names[-1])
            self._add("change", server=server, changes={names[-1]: LEARNER})
            return
        count = min(rng.choice([1, 1, 2, 3]), len(names))
        changes = {name: rng.choice(OPS) for name in rng.sample(names, count)}
        if list(changes.values()) != [REMOVE]:
            self._add("change", server=server, changes=changes)
            return
        (peer,) = changes
        if self._chance(0.5):  # a script that retries too early
            self._add("remove", server=server, peer=peer, retry_s=rng.uniform(0, self._settings.election_timeout_min_s))
        else:
            self._add("remove", server=server, peer=peer)

    def _lose_disks(self) -> None:
        self._maybe_interrupt_change()
        self._add("lose_disks")

    def _maybe_interrupt_change(self) -> None:
        if self._chance(self._mix.leader_fault):
            delay_s = self._rng.uniform(0, self._settings.election_timeout_max_s / 10)
            self._crash(server=SUBJECT, trigger=CHANGE, delay_s=delay_s)

    def _transfer(self, server: str) -> None:
        if peer := self._rng.choice(["", *self.names]):
            self._add("transfer", server=server, peer=peer)
        else:
            self._add("transfer", server=server)

    def _clog_leader(self) -> None:
        """Delay the messages on one of the leader's links, possibly until a later term."""
        server, peer = self._rng.sample([LEADER, self._server()], 2)
        for_s = self._settings.election_timeout_max_s * self._rng.uniform(0.2, 3)
        self._add("clog", server=server, peer=peer, for_s=for_s)

    def _isolate_leader(self) -> None:
        """Isolate the leader, possibly during a transfer or a membership change."""
        roll = self._rng.random()
        if roll < 0.4:
            self._add("transfer", server=LEADER)
        elif roll < 0.7 and self._mix.change:
            self._change(LEADER)
        self._add("isolate_and_read", server=LEADER, after_s=self._rng.uniform(0, 0.02))

    def _server(self) -> str:
        return self._rng.choice(self.names)

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _add(self, action: str, **arguments: Any) -> None:
        rounded = {key: round(value, 4) if isinstance(value, float) else value for key, value in arguments.items()}
        self._actions.append(DrawnAction(action, rounded))
