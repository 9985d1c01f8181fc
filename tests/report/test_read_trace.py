"""Tests that a report's content matches the run."""

import pytest

from raftsim.report.report_page import page
from tests.report.runs import from_text, played, trace


def test_isolated_leader() -> None:
    found = trace(played("leader-isolated", 7))
    first, second = found.elections
    assert (first.term, second.term) == (1, 2)
    assert second.leader != first.leader
    assert set(second.votes) <= set(found.servers) - {first.leader}
    assert len(second.votes) >= 3
    assert second.stood_s < second.time_s

    (cut,) = found.faults
    others = [name for name in found.servers if name != first.leader]
    assert (cut.server, cut.what, cut.detail) == (first.leader, "cut off", f"from {', '.join(others)}")
    assert cut.to_s is not None
    assert cut.from_s < second.time_s < cut.to_s
    assert found.traffic.lost["cut"] > 0


def test_client_waits_and_outcomes() -> None:
    clients = played("leader-isolated", 7).clients
    assert clients is not None
    assert clients.verdict == "ok"
    worst = clients.clients[0]
    assert worst.unknown == 1  # a write that the old leader could not commit
    assert worst.longest_s > 0.2
    assert {found.function for found in clients.latencies} == {"read", "write"}
    for found in clients.latencies:
        assert 0 < found.p50_s <= found.p99_s <= found.max_s


def test_violation_lists_causal_events() -> None:
    found = trace(played("figure-8", 17, "commit-prior-term"))
    (broken,) = [each for each in found.invariants if each.violation is not None]
    assert broken.name == "commit quorum"
    assert broken.violation is not None
    causes = broken.violation.causes
    assert causes[0].event == broken.violation.event
    assert causes[0].text == "n1 commits up to entry 3 as leader in term 3"
    assert [cause.event for cause in causes] == sorted((cause.event for cause in causes), reverse=True)


def test_invariants_that_held() -> None:
    found = {each.name: each for each in trace(played("leader-isolated", 7)).invariants}
    assert all(each.violation is None for each in found.values())
    assert found["election safety"].looks > 0
    assert found["leadership transfer"].looks == 0  # there was no transfer


def test_configurations() -> None:
    first, *_, last = trace(played("remove-leader", 7)).configurations
    assert len(last.voters) == len(first.voters) - 1
    assert first.committed_s is not None
    assert last.committed_s is not None
    assert first.committed_s < last.committed_s


@pytest.mark.parametrize(
    ("steps", "server", "text"),
    [
        ("  - pause: n1\n  - run: 1s\n  - resume: n1\n  - run: 1s\n", "n1", "frozen"),
        ("  - clock: {node: n2, rate: 1.5}\n  - run: 1s\n", "n2", "clock runs at 1.5x speed"),
        ("  - disk: {node: n3, stall: 500ms}\n  - run: 1s\n", "n3", "disk hangs"),
        ("  - until: {leader: one}\n  - crash: n2\n  - run: 1s\n", "n2", "down"),
        ("  - link: {from: n1, to: [n2, n3], loss: 50%}\n  - run: 2s\n", "n1", "link to n2, n3 is degraded"),
    ],
)
def test_fault_descriptions(steps: str, server: str, text: str) -> None:
    (fault,) = trace(from_text(steps)).faults
    assert (fault.server, f"{fault.what} {fault.detail}".strip()) == (server, text)


def test_one_way_cuts() -> None:
    steps = "  - until: {leader: one}\n  - link: {from: n1, to: n2, cut: true}\n  - run: 1s\n"
    (fault,) = trace(from_text(steps)).faults
    assert (fault.server, fault.what, fault.detail, fault.to_s) == ("n1", "cut off", "can't reach n2", None)


def test_scenes_show_the_interesting_events() -> None:
    found = trace(played("leader-isolated", 7))
    led = [mark for scene in found.scenes for mark in scene.marks if mark.what == "leader"]
    assert [(mark.server, mark.time_s) for mark in led] == [(won.leader, won.time_s) for won in found.elections]
    assert all(len(scene.messages) <= 60 for scene in found.scenes)
    assert any(message.lost == "cut" for scene in found.scenes for message in scene.messages)
    assert sum(scene.left_out for scene in found.scenes) > 0  # heartbeats


def test_long_run_is_bounded() -> None:
    """Many leaders fail in succession. Each failure is a scene, and the middle ones are omitted."""
    again = "  - crash: leader\n    as: old\n  - run: 2s\n  - restart: old\n  - run: 1s\n"
    found = trace(from_text("  - until: {leader: one}\n" + again * 20))
    assert found.scenes_left_out > 0
    assert len(found.scenes) == 14

    assert list(found.scenes) == sorted(found.scenes, key=lambda scene: scene.from_s)
    assert found.scenes[-1].to_s > found.end_s - 5


def test_server_without_messages_is_listed() -> None:
    run = from_text("  - until: {leader: one}\n  - join: {ids: [n4], voter: false}\n  - stop: n4\n")
    assert trace(run).servers == ("n1", "n2", "n3", "n4")
    assert "n4" in page([run])
