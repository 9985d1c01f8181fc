"""Generates short storms for property tests, by expressing the swarm's actions as scenario steps.

No step asserts anything, so correct servers pass whichever steps the shrinker keeps.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Any, Final

from raftsim.faults.partition_shapes import SHAPES
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.scenario.language.write_faults import fault_steps
from raftsim.scenario.language.write_setup import network_section
from raftsim.scenario.language.yaml_output import Step, duration
from raftsim.scenario.model.membership import Configuration
from raftsim.sim.disk import Form
from raftsim.storm.fault_menu import build_fault
from raftsim.storm.fault_mix import FaultMix
from raftsim.storm.rounds import Rounds
from raftsim.storm.setup_generator import draw_environment

KEYS: Final = "abc"
PREFIX: Final = "property-test/"

_ROUNDS: Final = 6
# These times are multiples of the minimum election timeout.
_MOMENTS: Final = (0.001, 0.003, 0.007)  # within a request's round trips
_GAPS: Final = (*_MOMENTS, 0.02, 0.2, 1.1)
_FAILOVER: Final = 2.1
_CLOCK_DRIFT: Final = 0.5
_DUPLICATES: Final = {"duplicate": 0.3}
# No repair speeds up a message that's in flight, so its delay must be far below a request's time limit.
_LONGEST_DELAY_S: Final = 1.0
_CHANGES: Final = {VOTER: "promote", LEARNER: "demote", REMOVE: "remove"}
_REPAIR: Final[list[Step]] = [{"heal": "all"}, {"resume": "all"}, {"restart": "all"}]


@dataclass(frozen=True)
class StormScope:
    """The cluster that a storm hits, and what the test allows it to do. `prefix` makes the written values unique."""

    configuration: Configuration
    settings: Settings
    disk_form: Form
    prefix: str
    may_write: bool
    may_read: bool
    may_change_members: bool


def generate_storm(seed: int, scope: StormScope) -> list[Step]:
    return _Storm(Random(seed), scope).generate()


class _Storm:
    def __init__(self, rng: Random, scope: StormScope) -> None:
        self._rng = rng
        self._scope = scope
        self._names = scope.configuration.members
        self._timeout_s = scope.settings.election_timeout_min_s
        self._steps: list[Step] = []

    def generate(self) -> list[Step]:
        rng, scope = self._rng, self._scope
        setup = replace(
            draw_environment(rng),
            disk_form=scope.disk_form,
            bytes_per_heartbeat=0,
            timeout_scale=self._timeout_s / Settings().election_timeout_min_s,
            clock_drift=0 if scope.settings.lease_reads else _CLOCK_DRIFT,
        )
        if self._chance(0.75):
            self._steps += _REPAIR
            self._regrow()
        if self._chance(0.4):
            self._degrade_links(rng.choice([network_section(setup.network), _DUPLICATES]))
        if self._chance(0.25):
            self._diverge_logs()
            return self._steps
        rounds = Rounds(rng, FaultMix.draw_dense(rng, changes=scope.may_change_members), setup, self._names)
        for _ in range(_ROUNDS):
            if self._chance(0.75):
                self._write(self._server(), 1)
            else:
                self._read(self._server())
            self._wait(*_GAPS)
            # A storm can't wait for a change to start, so it interrupts a change right after requesting it.
            for action, arguments in sorted(rounds.draw(), key=lambda drawn: "trigger" in drawn.arguments):
                self._express(action, arguments)
        return self._steps

    def _express(self, action: str, arguments: Mapping[str, Any]) -> None:
        """Add the steps for one of the swarm's actions. Its oversize `write` has no equivalent."""
        rng = self._rng
        server, peer = (self._member(arguments.get(key, "")) for key in ("server", "peer"))
        if self._chance(0.3):
            server = LEADER
        match action:
            case "repair":
                self._steps += _REPAIR
            case "crash" if "trigger" in arguments:
                self._wait(*_MOMENTS)
                self._crash(self._server(), restarts="down_s" in arguments)
            case "crash":
                self._crash(rng.choice([server, server, LEADER, list(self._names)]), restarts="down_s" in arguments)
            case "pause":
                self._add(pause=server)
            case "inject":
                values = {key: value for key, value in arguments.items() if key not in ("fault", "server")}
                self._steps += fault_steps(build_fault(arguments["fault"], server, values), self._names)
            case "clock":
                rate = round(1 + arguments["drift_share"] * _CLOCK_DRIFT, 2)
                self._add(clock={"node": server, "rate": rate, "jump": "2x"})
            case "isolate":
                self._isolate(server, peer)
            case "refuse":  # No step refuses connections.
                self._add(partition=rng.choice(list(SHAPES)))
            case "cut":
                self._add(link={"from": server, "to": peer, "cut": True})
            case "clog":
                for_s = min(arguments["for_s"], _FAILOVER * self._timeout_s)
                self._add(link={"from": server, "to": peer, "clog": duration(round(for_s, 6))})
            case "isolate_and_read":
                self._wait(*_MOMENTS)
                self._isolate(server, "")
                self._read(server)
                self._wait(_FAILOVER)
            case "transfer":
                self._send({"transfer": peer or "follower:1"}, LEADER)
            case "burst":
                self._write(server, 5)
            case "add":
                self._send({"add": 1}, LEADER)
            case "remove":
                self._change({peer: REMOVE})
            case "change":
                self._change(arguments["changes"])

    def _degrade_links(self, network: Mapping[str, Any]) -> None:
        everyone = list(self._names)
        self._add(link={"from": everyone, "to": everyone, **network})
        if self._chance(0.5):  # One server's messages may arrive in a later term.
            longest = duration(round(min(_FAILOVER * self._timeout_s, _LONGEST_DELAY_S), 6))
            self._add(link={"from": self._server(), "to": everyone, "delay": ["0.001x", longest]})

    def _diverge_logs(self) -> None:
        """Write on both sides of a partition around the leader, and then let the two logs meet."""
        rng = self._rng
        if self._scope.may_change_members and self._chance(0.4):
            self._change({rng.choice(self._names): LEARNER})
            self._wait(*_MOMENTS[1:])
        self._isolate(LEADER, "follower:1" if len(self._names) > 4 and self._chance(0.5) else "")
        self._write(LEADER, rng.choice([2, 6, 12]))
        self._read(LEADER)
        self._wait(_FAILOVER)
        self._write(LEADER, rng.choice([0, 2, 5]))
        self._wait(rng.choice(_MOMENTS), 0.1, 0.1)
        if self._chance(0.6):
            self._add(crash=LEADER)
        self._steps += _REPAIR
        self._wait(0.4)
        if self._chance(0.4):
            self._crash(list(self._names), restarts=True)

    def _crash(self, servers: str | Sequence[str], *, restarts: bool) -> None:
        (verb,) = self._rng.choices(("stop", "crash", "power_off"), (1, 3, 1))
        self._steps.append({verb: servers})
        if restarts:
            self._wait(*_GAPS)
            self._add(restart="all")

    def _isolate(self, server: str, peer: str) -> None:
        if peer:
            self._add(partition=[[server, peer], {"others": [server, peer]}])
        else:
            self._add(isolate=server)

    def _regrow(self) -> None:
        """Replace lost voters, because most faults do little to a cluster of one or two."""
        configuration = self._scope.configuration
        if self._scope.may_change_members and len(configuration.voters) < 3:
            if len(self._names) < 3:
                self._add(attempt={"add": 2}, within="4x")
            self._add(attempt={"promote": "all"}, within="4x")

    def _change(self, changes: Mapping[str, str]) -> None:
        # A name could add back a server that was just removed.
        roles = {name: f"follower:{number}" if number else LEADER for number, name in enumerate(self._names)}
        for op, verb in _CHANGES.items():
            if servers := [roles[name] for name in changes if changes[name] == op and name in roles]:
                self._send({verb: "all" if op == VOTER else servers}, LEADER)

    def _read(self, server: str) -> None:
        if self._scope.may_read:
            self._send({"read": self._key()}, server)

    def _write(self, server: str, count: int) -> None:
        for _ in range(count if self._scope.may_write else 0):
            value = f"{self._scope.prefix}{len(self._steps)}"
            self._send({"delete": self._key()} if self._chance(0.2) else {"write": {self._key(): value}}, server)

    def _send(self, request: Step, server: str) -> None:
        self._add(attempt=request, via=server, wait=False)

    def _wait(self, *choices: float) -> None:
        self._add(run=duration(round(self._rng.choice(choices) * self._timeout_s, 6)))

    def _add(self, **step: object) -> None:
        self._steps.append(step)

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _key(self) -> str:
        return PREFIX + self._rng.choice(KEYS)

    def _server(self) -> str:
        return self._rng.choice([LEADER, self._rng.choice(self._names)])

    def _member(self, server: str) -> str:
        """Replace a name that the rounds made up for a new server, because the cluster chooses those names."""
        return server if server in ("", *self._names) else LEADER
