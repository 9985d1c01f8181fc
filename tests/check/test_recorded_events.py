"""Tests that `raftsim judge` checks any Raft implementation's trace, as far as the recorded events allow."""

import pytest

from raftsim.check.recorded_events import RecordedRun
from raftsim.trace.file import BadTrace
from raftsim.trace.record import Record

NAMES = ("n1", "n2", "n3")
SERVERS = [{"type": "Server", "id": name, "address": name} for name in NAMES]
CONFIG = {"type": "Config", "voters": [*NAMES], "outgoing": [], "learners": [], "servers": SERVERS}


def disk(term=0):
    hard = {"type": "HardState", "term": term, "vote": None}
    return {"type": "Restored", "hard": hard, "entries": [], "base_index": 0, "base_term": 0, "snapshot": None}


def became_leader(node, term):
    return node, "role", {"type": "RoleChanged", "role": "leader", "term": term, "leader": node}


def recorded_run(*events, started=NAMES, **options):
    """Return a run that starts its servers and then has these events."""
    starts = [(name, "start", disk()) for name in started]
    configs = [(name, "config", {"type": "ConfigChanged", "index": 0, "config": CONFIG}) for name in started]
    run = RecordedRun("run.jsonl", dict(zip(NAMES, NAMES, strict=True)), **options)
    for seq, (node, kind, fields) in enumerate([*starts, *configs, *events], 1):
        run.note(Record(seq / 10, seq, node, kind, None, fields))
    return run


def test_roles_alone_are_enough_for_election_safety() -> None:
    violation, held, untested = recorded_run(became_leader("n1", 1), became_leader("n2", 1)).result()
    assert violation is not None
    assert violation.invariant == "election safety"
    assert "voters only" in untested
    assert "election safety" not in [*held, *untested]


def test_votes_are_checked_once_a_trace_has_them() -> None:
    reply = {"type": "VoteReply", "src": "n2", "dst": "n1", "term": 1, "granted": False, "pre": False, "reason": ""}
    violation, *_ = recorded_run(("n2", "send", reply), became_leader("n1", 1)).result()
    assert violation is not None
    assert violation.invariant == "voters only"


def test_missing_events_do_not_stop_the_check() -> None:
    """Without `commit` events, each of these would violate "ordering", so that invariant is ignored."""
    entry = {"type": "Entry", "term": 1, "data": "x"}
    applied = [("n1", "apply", [index, entry]) for index in range(1, 1100)]
    assert recorded_run(*applied).result()[0] is None
    assert (
        recorded_run(*applied, became_leader("n1", 1), became_leader("n2", 1)).result()[0].invariant
        == "election safety"
    )


def test_a_second_violated_invariant_is_not_listed_as_held() -> None:
    reply = {"type": "VoteReply", "src": "n2", "dst": "n1", "term": 1, "granted": False, "pre": False, "reason": ""}
    violation, held, _ = recorded_run(("n2", "send", reply), became_leader("n1", 1), became_leader("n2", 1)).result()
    assert (violation.invariant, "election safety" in held) == ("voters only", False)


def test_invariants_that_need_missing_history_are_skipped() -> None:
    assert (
        "n2 was already running"
        in recorded_run(became_leader("n1", 1), became_leader("n2", 1), started=("n1",)).unknown
    )
    assert "already had data" in recorded_run(("n1", "start", disk(term=7)), started=("n2", "n3")).unknown


def test_live_traces_check_only_order_independent_invariants() -> None:
    """n2's vote is recorded after the election it decided, because a busy server reports late or skips messages."""
    reply = {"type": "VoteReply", "src": "n3", "dst": "n1", "term": 1, "granted": False, "pre": False, "reason": ""}
    events = ("n3", "send", reply), became_leader("n1", 1)
    assert recorded_run(*events).result()[0].invariant == "voters only"
    run = recorded_run(*events, merged=True)
    violation, held, _ = run.result()
    assert (violation, "election safety" in held) == (None, True)
    assert "live servers" in run.unknown
    assert recorded_run(*events, became_leader("n2", 1), merged=True).result()[0].invariant == "election safety"


def test_an_inconsistent_event_reports_its_line() -> None:
    commit = {"type": "Committed", "index": 5, "role": "leader"}
    with pytest.raises(BadTrace, match=r"run\.jsonl:8: error: this 'commit' event is inconsistent"):
        recorded_run(("n1", "commit", commit))
