"""Building a drill's debrief from a live cluster's history."""

from raftsim.cli.printing.drill_output import debrief_lines
from raftsim.faults.kinds.processes import Crash, Stop
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.history import HistoryEvent
from raftsim.ops.drill.debrief import debrief
from raftsim.ops.drill.session import MARK, DrillRecord


def request(time: float, text: str, status: int = 200) -> HistoryEvent:
    method, path = text.split()
    return HistoryEvent(time, history.REQUEST, "n2", f"{method} path={path} status={status}")


def test_debrief_timeline_and_grade() -> None:
    record = DrillRecord(100.0, ["the drill killed n1"], 190.0, [99.0, 99.5, 140.0, 140.5, *range(141, 190)])
    found = debrief(
        record,
        [
            request(98.0, "GET /v1/status/leader"),
            request(101.0, f"GET /v1/raftsim/status?{MARK}"),
            request(161.0, "GET /v1/raftsim/status"),
            request(165.0, "GET /v1/status/leader"),
            request(170.0, "DELETE /v1/operator/raft/peer?id=x%3A1", 500),
            HistoryEvent(171.0, Crash.name, "n3"),
            HistoryEvent(180.0, action_log.RESTART, "n1"),
            HistoryEvent(181.0, history.ROLE, "n2", "leader"),
            HistoryEvent(182.0, history.ROLE, "n1", "follower"),
            HistoryEvent(999.0, Crash.name, "n2"),
        ],
        190.0,
        MARK,
    )
    assert (found.detected_s, found.mended_s, found.wrong, found.lost_s) == (61.0, 90.0, 2, 40.5)
    assert found.grade == "C"  # slow detection and wrong commands
    assert debrief_lines("leader-crash", "The leader crashes", found) == [
        "",
        "Debrief: leader-crash",
        "The leader crashes.",
        "",
        "  00:00  the drill killed n1",
        "  01:01  started investigating",
        "  01:10  request to n2: DELETE /v1/operator/raft/peer?id=x:1 -> 500  (didn't help)",
        "  01:11  killed n3  (didn't help)",
        "  01:20  restarted n1",
        "  01:21  n2 became the leader",
        "  01:30  cluster recovered",
        "",
        "Detected        after 01:01",
        "Repaired        after 01:30",
        "Wrong commands  2",
        "Downtime        40.5 s",
        "Grade           C",
        "",
        "You took more than 60 seconds to start investigating.",
        "At least one command was rejected or caused harm.",
    ]


def test_stopping_a_survivor_for_peers_json_is_not_penalized() -> None:
    record = DrillRecord(100.0, ["wipe others: survivor = n1, n3"], 120.0, [99.9])
    recovery = HistoryEvent(112.0, history.RECOVERY, "n2", "/x/peers.json")
    stops = [HistoryEvent(110.0, Crash.name, "n2"), HistoryEvent(111.0, action_log.START, "n2")]
    found = debrief(record, [*stops, recovery], 120.0, MARK)
    assert (found.wrong, found.grade) == (0, "A")
    assert "  00:12  n2 started from its peers.json" in debrief_lines("x", "", found)
    assert debrief(record, stops, 120.0, MARK).wrong == 1
    late = HistoryEvent(113.0, Crash.name, "n2")
    assert debrief(record, [*stops, recovery, late], 120.0, MARK).wrong == 1


def test_stopping_the_isolated_server_is_not_penalized() -> None:
    record = DrillRecord(100.0, ["the drill isolated n1"], 120.0, [99.9], frozenset({"n1"}))
    restart = [HistoryEvent(110.0, Stop.name, "n1"), HistoryEvent(111.0, action_log.RESTART, "n1")]
    assert debrief(record, restart, 120.0, MARK).grade == "A"
    assert debrief(record, [HistoryEvent(105.0, Stop.name, "n2"), *restart], 120.0, MARK).grade == "B"


def test_debrief_when_the_trainee_did_nothing() -> None:
    found = debrief(DrillRecord(100.0, ["isolate n1"], None, [99.9]), [], 160.0, MARK)
    assert (found.detected_s, found.mended_s, found.wrong, found.lost_s, found.grade) == (None, None, 0, 60.1, "F")
    lines = debrief_lines("x", "", found)
    assert "Detected        never" in lines
    assert "didn't recover" in lines[-1]
