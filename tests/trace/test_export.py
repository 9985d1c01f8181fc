"""Tests of the exports: each keeps the data that its tool needs."""

import json
import re
from collections import Counter, defaultdict
from pathlib import Path
from typing import Any

import pytest

from raftsim.check import OK, VIOLATED, Operation, Register, linearizable
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.variable_commands import decode_command, put_command
from raftsim.trace.client_history import UnsupportedHistory
from raftsim.trace.events import DELIVER, OUTCOME, REQUEST, ROLE, SEND, START, SYNCED, WRITE
from raftsim.trace.export import etcd_tla, jepsen_history, perfetto_json, porcupine_history, shiviz_log
from raftsim.trace.export.histories import operations
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names
from tests.trace import runs
from tests.trace.etcdspec import follow


@pytest.fixture(scope="session")
def names(eventful: list[Record]) -> Names:
    """The server names of both runs."""
    found = Names(runs.header().servers)
    for record in eventful:
        found.learn(record)
    return found


def test_shiviz_vector_clocks_respect_causality(eventful: list[Record], names: Names) -> None:
    parser, delimiter, *lines = shiviz_log.shiviz(eventful, names)
    assert delimiter == ""
    assert len(lines) == 2 * len(eventful)
    assert {line.split()[0] for line in lines[::2]} == {"n1", "n2", "n3", "n4", "world"}
    clocks: list[dict[str, int]] = []
    own: Counter[str] = Counter()
    for record, place, text in zip(eventful, lines[::2], lines[1::2], strict=True):
        found = re.fullmatch(parser.replace("?<", "?P<"), f"{place}\n{text}")
        assert found
        clock, host = json.loads(found["clock"]), found["host"]
        own[host] += 1
        assert clock[host] == own[host]
        clocks.append(clock)
        if record.kind == DELIVER and record.cause:
            assert all(clock[other] >= count for other, count in clocks[record.cause - 1].items())


def test_perfetto_spans_and_flows_are_balanced(eventful: list[Record], names: Names) -> None:
    events = json.loads("\n".join(perfetto_json.perfetto(eventful, names)))["traceEvents"]
    open_roles: Counter[int] = Counter()
    for event in events:
        if event["ph"] in "BE":
            open_roles[event["pid"]] += 1 if event["ph"] == "B" else -1
            assert open_roles[event["pid"]] in (0, 1)
    by_phase: dict[str, list[dict[str, Any]]] = defaultdict(list)
    for event in events:
        by_phase[event["ph"]].append(event)
    assert {event["id"] for event in by_phase["f"]} <= {event["id"] for event in by_phase["s"]}
    assert len(by_phase["s"]) == sum(record.kind == SEND for record in eventful)
    begun, ended = ({(event["cat"], event["id"]) for event in by_phase[phase]} for phase in "be")
    assert ended <= begun
    writes, durable = ({id for category, id in found if category == "disk"} for found in (begun, ended))
    assert len(writes - durable) <= 4  # writes in progress at the end
    processes = {event["args"]["name"] for event in by_phase["M"] if event["name"] == "process_name"}
    assert processes == {"world", "n1", "n2", "n3", "n4"}


def test_porcupine_history_is_linearizable(calm: list[Record]) -> None:
    found = [json.loads(line) for line in porcupine_history.porcupine(calm, decode_command)]
    assert Counter(one["Input"]["Op"] for one in found)["read"] > 5
    assert any(one["Output"]["Unknown"] for one in found)
    history = [operation(one) for one in found]
    assert linearizable(history, Register()).verdict == OK
    stale = next(one for one in history if one.function == "read" and one.output is not None and one.returned)
    stale.output = "never written"
    assert linearizable(history, Register()).verdict == VIOLATED


def operation(found: dict[str, Any]) -> Operation:
    """The operation as Porcupine's model reads it."""
    request, unknown = found["Input"], found["Output"]["Unknown"]
    process, key = str(found["ClientId"]), request["Key"]
    times = (found["Call"], None if unknown else found["Return"])
    if request["Op"] == "write":
        return Operation(process, "write", key, value(request["Value"]), None, *times)
    return Operation(process, "read", key, None, value(found["Output"]["Value"]), *times)


def value(items: dict[str, str] | None) -> str | None:
    return None if items is None else str(items)


def test_jepsen_process_has_at_most_one_pending_operation(calm: list[Record]) -> None:
    line = re.compile(r'{:index (\d+), :type :(\w+), :process (\d+), :f :(\w+), :value \["(.*?)" (.*)\], :time (\d+)}')
    pending: dict[str, tuple[str, ...]] = {}
    retired: set[str] = set()
    types: Counter[str] = Counter()
    for number, text in enumerate(jepsen_history.edn(calm, decode_command)):
        found = line.fullmatch(text)
        assert found, text
        index, type, process, function, key, value, _ = found.groups()
        assert int(index) == number
        assert process not in retired
        types[type] += 1
        if type == "invoke":
            assert process not in pending
            pending[process] = function, key
            assert value == "nil" if function == "read" else value.startswith('{"a" "') or key.endswith("key0")
        else:
            assert pending.pop(process) == (function, key)
            if type == "info":
                retired.add(process)
    assert types["ok"] > 10
    assert types["info"] + types["fail"] > 0
    assert types["invoke"] == types["ok"] + types["info"] + types["fail"] + len(pending)


def test_retried_session_command_is_one_operation() -> None:
    write = session_command(7, 1, put_command("a", "b", {"x": "1"}, None, 0)).hex()
    done = {"outcome": "ok", "value": {"result": "ok"}}
    events: list[tuple[str, Any]] = [
        (REQUEST, [1, {"type": "Command", "data": register_command(5).hex()}]),
        (REQUEST, [2, {"type": "Command", "data": write}]),
        (OUTCOME, [2, {"kind": "unknown", "value": None}]),
        (REQUEST, [3, {"type": "Command", "data": write}]),
        (OUTCOME, [3, {"kind": "refused", "value": None}]),  # the first one may still have been applied
        (REQUEST, [4, {"type": "Command", "data": write}]),
        (OUTCOME, [4, {"kind": "ok", "value": done}]),
        (REQUEST, [5, {"type": "Command", "data": put_command("a", "b", {"x": "2"}, None, 0).hex()}]),
        (OUTCOME, [5, {"kind": "ok", "value": {"result": "locked"}}]),
    ]
    records = [Record(float(seq), seq, "n1", kind, None, fields) for seq, (kind, fields) in enumerate(events, 1)]
    found = [(one.process, one.value, one.called.seq, one.ended) for one in operations(records, decode_command)]
    assert found == [(0, {"x": "1"}, 2, "ok"), (0, {"x": "2"}, 8, "refused")]
    ends = [operations(records[:count], decode_command)[0].ended for count in (3, 5, 7)]
    assert ends == ["unknown", "unknown", "ok"]


def test_non_register_operations_are_rejected() -> None:
    for command, why in (
        (put_command("a", "b", {}, 3, 0), "check-and-set by index"),
        (b"x", "command that the checker doesn't recognize"),
    ):
        record = Record(0.0, 1, "n1", REQUEST, None, [1, {"type": "Command", "data": command.hex()}])
        with pytest.raises(UnsupportedHistory, match=f"event 1 is a {why}"):
            operations([record], decode_command)


@pytest.mark.parametrize("loss", [0.0, 0.05])
def test_etcd_export_has_expected_events(loss: float, names: Names, tmp_path: Path) -> None:
    runs.calm(tmp_path / "t", loss=loss)
    events = etcd_events(runs.read(tmp_path / "t"), names)
    assert {event["name"] for event in events} == {
        "InitState",
        "BecomeFollower",
        "BecomeCandidate",
        "BecomeLeader",
        "ApplyConfChange",
        "Ready",
        "Replicate",
        "Commit",
        *(f"{verb}{kind}" for verb in ("Send", "Receive") for kind in MESSAGES),
        *(["Duplicate"] if loss else []),
    }
    sent: list[dict[str, Any]] = []
    for event in events:
        if event["name"].startswith("Send"):
            assert event["msg"]["from"] == event["nid"]
            sent.append(event["msg"])
        elif event["name"].startswith("Receive"):
            assert event["msg"]["to"] == event["nid"]
            assert event["msg"] in sent
        assert event["state"]["commit"] <= event["log"]


def test_etcd_export_conforms_to_specification(calm: list[Record], names: Names) -> None:
    events = etcd_events(calm, names)
    spec = follow(events)
    assert sum(event["name"] == "BecomeLeader" for event in events) > 1
    assert len({server.commit for server in spec.servers.values()}) == 1


@pytest.mark.parametrize(
    "name",
    [
        "BecomeCandidate",
        "BecomeLeader",
        "Replicate",
        "Ready",
        "SendRequestVoteRequest",
        "SendAppendEntriesRequest",
        "ReceiveRequestVoteResponse",
        "ReceiveAppendEntriesRequest",
    ],
)
def test_specification_detects_missing_events(name: str, calm: list[Record], names: Names) -> None:
    events = [event for event in etcd_events(calm, names) if event["name"] != name]
    with pytest.raises(AssertionError):
        follow(events)


MESSAGES = ("RequestVoteRequest", "RequestVoteResponse", "AppendEntriesRequest", "AppendEntriesResponse")


def etcd_events(records: list[Record], names: Names) -> list[dict[str, Any]]:
    lines = [json.loads(line) for line in etcd_tla.lines(records, names)]
    assert {line["tag"] for line in lines} == {"trace"}
    numbers = [line["seq"] for line in lines]
    assert numbers == sorted(numbers)
    return [line["event"] for line in lines]


def test_snapshot_replaces_a_log_that_conflicts_with_it(names: Names) -> None:
    config = {"voters": ["a", "b", "c"], "outgoing": [], "learners": [], "servers": []}
    entries = [{"term": 0, "data": config}, *({"term": 1, "data": ""} for _ in range(8))]
    restored = {"hard": {"term": 1, "vote": None}, "entries": entries, "base_index": 0, "base_term": 0}
    for term, length in ((1, 9), (2, 5)):
        meta = {"index": 5, "term": term, "config": config}
        install = {"type": "Install", "src": "b", "dst": "a", "term": 2, "meta": meta, "offset": 0, "last": True}
        write = {"seq": 1, "hard": None, "first_index": 0, "entries": [], "chunk": {"meta": meta, "last": True}}
        happened = [
            Record(0.0, 1, "n1", START, None, restored | {"snapshot": None}),
            Record(1.0, 2, "n1", DELIVER, None, install),
            Record(1.0, 3, "n1", WRITE, 2, write),
            Record(2.0, 4, "n1", SYNCED, 3, 1),
        ]
        last = etcd_events(happened, names)[-1]
        assert (last["log"], last["durable"]["log"], last["state"]["commit"]) == (length, length, 5)


def test_leader_sends_its_last_messages_before_it_steps_down(names: Names) -> None:
    heartbeat = {"type": "Append", "src": "a", "dst": "b", "term": 1, "prev_index": 0, "prev_term": 0, "entries": []}
    leads, follows = ({"role": role, "term": 1} for role in ("leader", "follower"))
    happened = [(1.0, ROLE, leads), (2.0, ROLE, follows), (2.0, SEND, heartbeat | {"commit": 0})]
    records = [Record(time, seq, "n1", kind, None, fields) for seq, (time, kind, fields) in enumerate(happened, 1)]
    events = [(event["name"], event["role"]) for event in etcd_events(records, names) if event["name"] != "Ready"]
    assert events == [
        ("BecomeLeader", "StateLeader"),
        ("SendAppendEntriesRequest", "StateLeader"),
        ("BecomeFollower", "StateFollower"),
    ]


def test_etcd_export_includes_membership_changes(eventful: list[Record], names: Names) -> None:
    events = etcd_events(eventful, names)
    changes = [change for event in events if event["name"] == "ChangeConf" for change in event["prop"]["cc"]["changes"]]
    assert {"nid": "4", "action": "AddNewServer"} in changes
    assert {"nid": "4", "action": "RemoveServer"} in changes
    confs = {tuple(event["conf"][0]) for event in events if event["name"] == "Ready"}
    assert {("1", "2", "3"), ("1", "2", "3", "4")} <= confs
    assert any(event.get("msg", {}).get("type") == "MsgSnap" for event in events)
