"""Inject every fault in the catalog into a follower, end it with each of its repairs, and observe that server."""

import json
from dataclasses import fields
from functools import partial
from math import inf

from raftsim.faults.catalog import FAULTS
from raftsim.faults.kinds.disks import CorruptLog
from raftsim.faults.kinds.processes import Crash, Outage, Wipe
from raftsim.faults.parameters import Choice, Duration, Integer, Number, Probability
from raftsim.faults.partition_shapes import links_around
from raftsim.scenario.model.operator_calls import Call
from raftsim.server.faults.delays import Uniform
from raftsim.testing import ClusterError
from tests.conformance.fault_evidence import DELAY_S, evidence_for
from tests.conformance.implementations import UNSUPPORTED

CURRENT, BEHIND = "up to date", "behind"
CATCH_UP_S = 3
# This doesn't fit into the space that a simulated log has already allocated, so it fails on a full disk.
WRITE = Call("PUT", "/v1/var/example", json.dumps({"Items": {"a": "b" * 5000}}).encode())


def example(kind, server, names):
    """Return a fault whose result doesn't depend on timing."""
    other_fields = {
        "server": server,
        "servers": (server, *(name for name in names if name != server)),
        "shape": "isolate_one",
        "targets": frozenset(links_around([server], names)),
        "changes": {"delay": Uniform(DELAY_S, DELAY_S)},
        "for_s": 0.1,
        "rate": 1.5,
    }
    values = other_fields | {name: _example_value(parameter) for name, parameter in kind.parameters().items()}
    return kind(**{field.name: values[field.name] for field in fields(kind) if field.name in values})


def _example_value(parameter):
    match parameter:
        case Duration():
            return inf if parameter.may_be_infinite else 0.01
        case Integer() | Number():
            return max(parameter.low, min(2, parameter.high))
        case Probability():
            return 0.05
        case Choice():
            return "sync" if "sync" in parameter.options else parameter.options[0]
    raise TypeError(f"add an example of {parameter}")


def repairs(adapter, kind, server):
    """Return every way to end a fault, by name."""
    other_faults = {name: other for name, other in FAULTS.items() if issubclass(other, kind.ended_by)}
    return {
        "repair": partial(adapter.repair, kind.family, server),
        "clear_faults": adapter.clear_faults,
        **{name: partial(adapter.inject, other(server)) for name, other in other_faults.items()},
    }


def faults(adapter, observe):
    names = adapter.cluster.names
    server = min(set(names) - {adapter.leader()})
    follower = _Follower(adapter, server)
    for name, kind in FAULTS.items():
        for repair_name, repair in repairs(adapter, kind, server).items():
            case = f"{name} with {repair_name}"
            fault = example(kind, server, names)
            evidence = evidence_for(fault, adapter, follower)
            try:
                adapter.inject(fault)
            except ClusterError:
                for stage in ("injected", "repaired"):
                    observe(f"{case}: {stage}", lambda: {UNSUPPORTED})
                continue
            evidence.note_injection()
            if kind is CorruptLog:  # A server only reads its log on startup.
                adapter.inject(Crash(server))
                follower.start()
            follower.exercise()
            observe(f"{case}: injected", partial(follower.facts, evidence.during))
            repair()
            follower.start()
            follower.exercise()
            observe(f"{case}: repaired", partial(follower.facts, evidence.after))
            follower.recover(is_corrupt=kind.needs_files and not kind.draws)


class _Follower:
    def __init__(self, adapter, name):
        self._adapter = adapter
        self.name = name
        self._index = 0

    def start(self):
        """Start the server if it's down. Unlike `restart`, this accepts a failure."""
        self._adapter.target.fault_table.repair(Outage, self.name)

    def exercise(self, *, until_stored=False):
        """Commit a write, and give a simulated server time to store it. `until_stored` also waits for a live one."""
        adapter = self._adapter
        assert adapter.wait(lambda: adapter.send(adapter.leader(), WRITE).status == 200)
        self._index = adapter.cluster.commit_index()
        adapter.settle()
        if until_stored or not adapter.is_live:
            adapter.wait(lambda: self._state() != BEHIND, CATCH_UP_S)

    def forward_write(self):
        """Return whether a write through this server succeeded."""
        return self._adapter.send(self.name, WRITE).status == 200

    def facts(self, read_evidence):
        return {self._state(), *read_evidence()}

    def recover(self, *, is_corrupt):
        """Check that the server has recovered, after replacing its disk if the fault can corrupt data."""
        adapter = self._adapter
        assert not adapter.target.fault_table.rows
        if is_corrupt:
            adapter.inject(Wipe(self.name))
            self.start()
        assert adapter.wait(lambda: self._state() == CURRENT)

    def _state(self):
        adapter = self._adapter
        world = adapter.target.fault_table.world
        if not world.is_up(self.name):
            return "down"
        if world.is_paused(self.name):
            return "paused"
        own, leader = adapter.status(self.name), adapter.status(adapter.leader())
        followers = leader["followers"] if leader else ()
        id = adapter.target.ids[self.name]
        has_stored = any(peer["id"] == id and peer["match_index"] >= self._index for peer in followers)
        return CURRENT if has_stored and own and own["applied_index"] >= self._index else BEHIND
