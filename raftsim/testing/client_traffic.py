"""Adds the requests that exercise the promises to clients (storm/promises) to a property test's storm.

A request at a random time rarely meets the fault that would break its promise, so each one is placed next to that
fault. As in the storm itself, no step asserts anything.
"""

from random import Random
from typing import Any, Final

from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.variable_commands import delete_command, put_command
from raftsim.raft.roles import LEADER
from raftsim.scenario.model.variable_requests import ITEM, NAMESPACE
from raftsim.testing.evidence import BUILT_IN
from raftsim.testing.storms import PREFIX, StormScope
from raftsim.testing.tested_cluster import CLEAR_ALL_BUT_SLOW, Step, TestedCluster

_SESSION_SHARE: Final = 0.25  # of the examples
_ABSENT: Final = f"{PREFIX}absent"  # A change to any variable ends a watch on a missing one.
_SESSION_PATH: Final = f"{PREFIX}session"
_OUTAGES: Final = ("crash", "power_off", "stop")
_TTL: Final = "10s"  # the minimum
_OPERATOR_READS: Final = ("/v1/operator/raft/configuration", "/v1/operator/snapshot")


def open_session(cluster: TestedCluster) -> int | None:
    """Return the ID of a new session in some examples, and None in the others."""
    if Random(cluster.seed).random() >= _SESSION_SHARE:
        return None
    with cluster._recorder.attributing_to(BUILT_IN):
        outcome = cluster.command(register_command(0), within="1s")
    session: int | None = outcome.value["value"] if outcome.ok else None
    return session


class ClientTraffic:
    def __init__(self, rng: Random, scope: StormScope) -> None:
        self._rng = rng
        self._scope = scope
        self._steps: list[Step] = []

    def add_to(self, storm: list[Step], session: int | None) -> list[Step]:
        """Return the storm with more requests."""
        down = None  # the server that went down last
        for step in storm:
            outage = next((step[verb] for verb in _OUTAGES if verb in step), None)
            if LEADER in (outage, step.get("isolate")) and self._chance(0.4):
                self._forward_request()
            if "isolate" in step and self._chance(0.6):  # This server may learn of the next change from a snapshot.
                self._send({"read": {"path": _ABSENT, "stale": self._chance(0.8), "watch": "3s"}}, step["isolate"])
            self._steps.append(step)
            if step.get("isolate") == LEADER and self._chance(0.15):
                self._send({"operator": {"get": self._rng.choice(_OPERATOR_READS)}}, LEADER)
            if outage is not None:
                down = outage if isinstance(outage, str) and outage != LEADER else self._member()
            elif "restart" in step and down is not None:
                self._send({"read": {"path": _ABSENT, "stale": True}}, down)
                down = None
        if session is not None:
            self._add_retries(session)
        return self._steps

    def _forward_request(self) -> None:
        """Let a follower's request reach the leader, but not always its response."""
        if self._chance(0.75):
            self._send({"write": {f"{PREFIX}a": f"{self._scope.prefix}f{len(self._steps)}"}}, "follower:1")
        else:
            self._send({"read": f"{PREFIX}a"}, "follower:1")
        self._steps.append({"run": self._rng.choice(["1ms", "2ms", "4ms"])})

    def _add_retries(self, session: int) -> None:
        """Send one command of a session twice, at random points of the storm."""
        cas = self._rng.choice([None, None, 0])
        put = put_command(NAMESPACE, _SESSION_PATH, {ITEM: self._scope.prefix}, cas, 0)
        command = delete_command(NAMESPACE, _SESSION_PATH, cas) if self._chance(0.2) else put
        request = {"command": {"hex": session_command(session, self._rng.randrange(1, 2**32), command).hex()}}
        for _ in range(2):
            self._send(request, self._server())
            self._steps.insert(self._rng.randrange(len(self._steps)), self._steps.pop())

    def hold_lock(self) -> list[Step]:
        """Renew a lock while leadership moves. Clocks jump, because simulating a whole lease would be slow."""
        rng = self._rng
        path = f"{PREFIX}lock-{self._scope.prefix.rstrip('.')}"
        self._steps.append(CLEAR_ALL_BUT_SLOW)
        self._lock(path, "acquire", "holder", wait=True)
        for _ in range(3):
            jump = rng.choice(["12s", "19s", "25s"])
            roll = rng.random()
            if roll < 0.15:
                self._steps.append({"isolate": LEADER})
                self._lock(path, "renew", "holder", via=LEADER)
                self._steps.append({"heal": "all"})
            elif self._scope.settings.lease_reads:
                self._lock(path, "acquire", "rival")
            elif not self._scope.settings.check_quorum:  # Otherwise, the jump would make the leader step down.
                self._steps += [{"clock": {"node": LEADER, "jump": jump}}, {"run": "0.25x"}]
            else:
                self._steps.append({"clock": {"node": {"others": LEADER}, "jump": jump}})
                self._lock(path, "renew", "holder", wait=True)
                self._send({"transfer": "follower:1"}, LEADER)
                self._steps.append({"run": "20ms"})
            self._lock(path, "renew", "holder", wait=True)
        self._lock(path, "acquire", "rival")
        self._lock(path, "release", "holder")
        return self._steps

    def _lock(self, path: str, operation: str, id: str, *, via: str = "", wait: bool = False) -> None:
        lock: dict[str, Any] = {"ID": id, "TTL": _TTL, "LockDelay": "2s"} if operation == "acquire" else {"ID": id}
        request = {"operator": {"put": f"/v1/var/{path}?lock-{operation}", "send": {"Lock": lock}}}
        options = {"within": "0.2x"} if wait else {"wait": False}
        self._steps.append({"attempt": request, "via": via or self._server(), **options})

    def _send(self, request: Step, server: str) -> None:
        self._steps.append({"attempt": request, "via": server, "wait": False})

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _member(self) -> str:
        return self._rng.choice(self._scope.configuration.members)

    def _server(self) -> str:
        return self._rng.choice([LEADER, self._member()])
