"""Tests for event causes, using a run that has every kind of event."""

from collections import Counter
from collections.abc import Callable
from pathlib import Path

import pytest

from raftsim.raft.messages import Append, AppendReply, Vote
from raftsim.raft.output import RoleChanged, Write
from raftsim.server.requests import Query, Relay
from raftsim.trace import causes
from raftsim.trace.cause_chain import Chain, read_records
from raftsim.trace.events import (
    APPLY,
    COMMIT,
    CRASH,
    DELIVER,
    DROP,
    DUPLICATE,
    FAULT,
    HALT,
    OUTCOME,
    REQUEST,
    ROLE,
    SEND,
    START,
    SYNCED,
    WIPE,
    WRITE,
    Event,
)
from raftsim.trace.record import Record

RELAYED = {"Relay": REQUEST, "RelayReply": OUTCOME}


def pairs(records: list[Record], kind: str) -> list[tuple[Record, Record]]:
    """Return each event of this kind along with its cause."""
    return [(record, records[record.cause - 1]) for record in records if record.kind == kind and record.cause]


def test_delivery_is_caused_by_its_send(eventful: list[Record]) -> None:
    for kind in (DELIVER, DROP):
        found = pairs(eventful, kind)
        assert found
        for record, cause in found:
            sent = record.fields if kind == DELIVER else record.fields[0]
            if sent["type"] in RELAYED:
                assert cause.kind == RELAYED[sent["type"]]
            else:
                assert (cause.kind, cause.fields) == (SEND, sent)
    without_send = {*RELAYED, "Ping", "News"}
    raft = [record for record in eventful if record.kind == DELIVER and record.fields["type"] not in without_send]
    assert all(record.cause for record in raft)


def test_duplicated_message_has_one_cause(eventful: list[Record]) -> None:
    doubled = {cause.seq for _, cause in pairs(eventful, DUPLICATE)}
    arrived = Counter(cause.seq for _, cause in pairs(eventful, DELIVER) if cause.kind == SEND)
    assert doubled
    assert {seq for seq, count in arrived.items() if count > 1} <= doubled
    assert max(arrived.values()) == 2


def test_sync_is_caused_by_its_write(eventful: list[Record]) -> None:
    found = pairs(eventful, SYNCED)
    assert len(found) == sum(record.kind == SYNCED for record in eventful)
    for record, cause in found:
        assert (cause.kind, cause.node, cause.fields["seq"]) == (WRITE, record.node, record.fields)


def test_apply_is_caused_by_its_commit(eventful: list[Record]) -> None:
    found = pairs(eventful, APPLY)
    assert len(found) == sum(record.kind == APPLY for record in eventful)
    for record, cause in found:
        assert (cause.kind, cause.node) == (COMMIT, record.node)
        assert cause.fields["index"] >= record.fields[0]


def test_fault_effects_are_caused_by_the_fault(eventful: list[Record]) -> None:
    for kind in (CRASH, WIPE):
        found = pairs(eventful, kind)
        assert found
        assert {cause.kind for _, cause in found} <= {FAULT, HALT}
    again = [record for record in eventful if record.kind == START and record.time > 0]
    assert again
    assert all(record.cause and record.node in eventful[record.cause - 1].fields for record in again)


def test_every_acknowledged_write_traces_back_to_its_request(calm: list[Record]) -> None:
    """This applies only to requests sent directly to the leader, and not if a heartbeat sent the entry."""
    chain = Chain()
    for record in calm:
        chain.note(record)
    back = 0
    for record in calm:
        if record.kind == OUTCOME and record.fields[1]["kind"] == "ok":
            kinds = [calm[seq - 1].kind for seq in chain.back_from(record.seq)]
            assert kinds[1] != REQUEST  # the request was not answered in its own turn
            back += any(
                calm[seq - 1].kind == REQUEST and calm[seq - 1].fields[0] == record.fields[0]
                for seq in chain.back_from(record.seq)
            )
    assert back >= 4


def test_cause_is_earlier_and_local_unless_a_message_links_them(eventful: list[Record]) -> None:
    for record in eventful:
        if record.cause is not None:
            cause = eventful[record.cause - 1]
            assert cause.seq < record.seq
            assert cause.time <= record.time
            assert cause.node == record.node or record.kind in (DELIVER, DROP) or cause.kind == FAULT


def test_cause_chain_is_read_from_the_file(eventful_path: Path, eventful: list[Record]) -> None:
    chain = Chain()
    for record in eventful:
        chain.note(record)
    assert len(chain) == len(eventful)
    back = chain.back_from(eventful[-1].seq)
    assert len(back) > 1
    found = read_records(str(eventful_path), set(back))
    assert [found[seq] for seq in back] == [eventful[seq - 1] for seq in back]
    assert found[back[-1]].cause is None


def test_old_messages_are_evicted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(causes, "MAX_IN_FLIGHT", 2)
    found: Callable[[int, Event], int | None] = causes.Causes()
    messages = [Vote(term, "a", "b", 0, 0) for term in range(3)]
    for seq, message in enumerate(messages, 1):
        assert found(seq, Event(0.0, "a", SEND, message)) is None
    assert [found(seq, Event(1.0, "b", DELIVER, message)) for seq, message in enumerate(messages, 4)] == [None, 2, 3]


def test_relayed_request_is_caused_by_the_client_request(calm: list[Record]) -> None:
    carried = [(record, cause) for record, cause in pairs(calm, DELIVER) if record.fields["type"] in RELAYED]
    assert {record.fields["type"] for record, _ in carried} == set(RELAYED)
    for record, cause in carried:
        word = "request" if cause.kind == REQUEST else "outcome"
        assert cause.kind == RELAYED[record.fields["type"]]
        assert cause.fields[1] == record.fields[word]


def test_queued_retry_is_not_a_relay() -> None:
    found = causes.Causes()
    query = Query(("get", "default", "x"))
    assert found(1, Event(0.0, "a", REQUEST, (1, query))) is None
    assert found(2, Event(1.0, "b", DELIVER, Vote(1, "a", "b", 0, 0))) is None
    assert found(3, Event(1.0, "b", REQUEST, (1, query))) is None
    assert found(4, Event(2.0, "c", DELIVER, Relay("b", "c", 1, query))) == 3
    assert found(5, Event(2.0, "c", REQUEST, (1, query))) == 4
    assert found(6, Event(2.0, "c", REQUEST, (2, query))) is None


def test_timer_events_have_no_cause() -> None:
    found = causes.Causes()
    vote = Vote(1, "a", "b", 0, 0)
    assert found(1, Event(0.0, "b", DELIVER, vote)) is None
    assert found(2, Event(0.0, "b", ROLE, RoleChanged("follower", 1, None))) == 1
    assert found(3, Event(0.5, "b", ROLE, RoleChanged("candidate", 2, None))) is None
    assert found(4, Event(0.5, "b", SEND, Vote(2, "b", "a", 0, 0))) == 3


def test_write_numbers_reset_on_restart() -> None:
    found = causes.Causes()
    for seq in (1, 2):
        found(seq, Event(0.0, "a", WRITE, Write(seq, None)))
    found(3, Event(0.1, "a", CRASH, 0))
    found(4, Event(0.2, "a", WRITE, Write(1, None)))
    assert found(5, Event(0.3, "a", SYNCED, 1)) == 4


def test_step_down_does_not_cause_the_leaders_last_messages() -> None:
    found = causes.Causes()
    reply = AppendReply(1, "b", "a", ok=True, index=5)
    found(1, Event(0.0, "a", ROLE, RoleChanged("leader", 1, "a")))
    found(2, Event(1.0, "a", DELIVER, reply))
    assert found(3, Event(1.0, "a", ROLE, RoleChanged("follower", 1, None))) == 2
    assert found(4, Event(1.0, "a", SEND, Append(1, "a", "b", 5, 1, [], 5))) == 2
    assert found(5, Event(1.0, "a", SEND, Vote(2, "a", "b", 0, 0))) == 3


def test_held_message_and_its_copy_have_one_cause() -> None:
    found = causes.Causes()
    vote = Vote(1, "a", "b", 0, 0)
    found(1, Event(0.0, "a", SEND, vote))
    found(2, Event(1.0, "", FAULT, ("held", "duplicate", "1")))
    assert found(3, Event(1.0, "b", DELIVER, vote)) == 1
    assert found(4, Event(2.0, "b", DELIVER, vote)) == 1
    assert found(5, Event(3.0, "b", DELIVER, vote)) is None
