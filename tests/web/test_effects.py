"""Check the linearization points that the web UI computes against the responses."""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

import pytest

from raftsim.machine.sessions import Sessions
from raftsim.machine.variables import Variables
from raftsim.raft.log import COMMAND
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.clients import Clients, Load
from raftsim.sim.workload import Mix
from raftsim.sim.world import World
from raftsim.trace.events import APPLY, COMMIT
from raftsim.trace.file import TraceWriter
from raftsim.trace.record import Record
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names
from tests.trace import runs
from tests.web.node import page_output

pytestmark = pytest.mark.integration

MIX = Mix(keys=2)
State = dict[str, int]  # by key, the index of the entry that changed it last; 0 if it does not exist


@pytest.fixture(scope="module")
def stormy(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Three servers with several leaders, and clients that repeat requests without an answer."""
    path = tmp_path_factory.mktemp("effects") / "stormy.jsonl"
    with TraceWriter(str(path), runs.header()) as trace:
        world = World(3, seed=3, network=NetworkModel(loss=0.03), observers=[trace])
        clients = Clients(world, Load(clients=8, mix=MIX, answer_timeout_s=0.05), 3)
        for _ in range(2):
            leader = runs.settled(world)
            world.run(0.3)
            world.isolate(leader)
            world.run(0.7)
            world.heal()
        clients.stop()
        world.run(2)
        trace.end("pass", "")
    return path


def test_responses_match_state_at_linearization_point(stormy: Path) -> None:
    records = runs.read(stormy)
    times, states = _history(records)
    seen: Counter[tuple[str, bool]] = Counter()
    for call in page_output("calls", stormy):
        asked, effect = sentence(records[call["from"] - 1], Names({})), call["effect"]
        key = next((key for key in MIX.names() if key in asked), None)
        if call["outcome"] != "ok" or key is None:
            continue
        seen[call["asks"], effect > 0] += 1
        if effect:
            assert call["from"] <= effect <= call["to"]
            answer = records[call["to"] - 1].fields[1]["value"]
            variable = answer.get("value", answer)["variable"]  # a session wraps the answer
            # Entries that were committed together took effect in order, at the same event.
            possible = states[bisect_left(times, effect) - 1 : bisect_right(times, effect)]
            assert (variable["ModifyIndex"] if variable else 0) in [state[key] for state in possible], call
    assert seen["read", True] > 100
    assert seen["write", True] > 100
    assert not seen["read", False]
    assert 0 < seen["write", False] < 10  # repeated requests whose first copy had taken effect


def _history(records: Iterable[Record]) -> tuple[list[int], list[State]]:
    """The state after each entry, and the event that first committed the entry."""
    machine = Sessions(Variables())
    committed, times, states = [0], [0], [dict.fromkeys(MIX.names(), 0)]
    for record in records:
        if record.kind == COMMIT:
            committed += [record.seq] * (record.fields["index"] + 1 - len(committed))
        elif record.kind == APPLY and record.fields[0] == len(times):
            index, entry = record.fields
            if entry["kind"] == COMMAND:
                machine.apply(index, bytes.fromhex(entry["data"]))
            found = {key: machine.query(("get", "default", key))["variable"] for key in MIX.names()}
            times.append(committed[index])
            states.append({key: variable["ModifyIndex"] if variable else 0 for key, variable in found.items()})
    return times, states
