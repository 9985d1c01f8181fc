"""Tests for the lines that describe changes to a cluster."""

import time
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.cli.printing.change_output import change_line
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.merged_events import RoleReport
from raftsim.local_cluster.status_changes import StatusChanges

IDS = ("127.0.0.1:4647", "127.0.0.1:4657")


def status(
    name: str,
    role: str = "follower",
    term: int = 1,
    *,
    pid: int = 1,
    process: str = RUNNING,
    ids: tuple[str, ...] = IDS,
) -> NodeStatus:
    raft: dict[str, Any] = {
        "id": f"127.0.0.1:{4637 + 10 * int(name[1:])}",
        "role": role,
        "term": term,
        "leader": IDS[0],
        "commit_index": 5,
        "configuration": {
            "index": 1,
            "committed": True,
            "servers": [{"id": id, "address": id, "voter": True} for id in ids],
        },
    }
    return NodeStatus(name, pid if process != DEAD else None, process, "h", "r", raft if process == RUNNING else None)


def followers(count: int) -> list[NodeStatus]:
    ids = tuple(f"127.0.0.1:{4647 + 10 * offset}" for offset in range(count))
    return [status(f"n{offset + 1}", ids=ids) for offset in range(count)]


HEALTHY = [status("n1", "leader"), status("n2")]


@pytest.fixture(autouse=True)
def links(monkeypatch: pytest.MonkeyPatch) -> dict[tuple[str, str], str]:
    """The link faults that the servers report."""
    faults: dict[tuple[str, str], str] = {}
    monkeypatch.setattr("raftsim.local_cluster.status_changes.link_faults", lambda _: dict(faults))
    return faults


def lines(watcher: StatusChanges, *, news: bool = True) -> list[str]:
    return [change_line(change) for change in watcher.changes(news=news)]


@pytest.mark.parametrize(
    ("now", "expected"),
    [
        (HEALTHY, []),
        (
            [status("n1", term=2), status("n2", "leader", 2)],
            ["n1  FOLLOWER  term 2  leader n1", "n2  LEADER    term 2  commit 5"],
        ),
        ([status("n1", "leader", 3), status("n2", "follower", 3)], ["n1  LEADER    term 3  commit 5"]),
        ([HEALTHY[0], status("n2", "pre-candidate")], ["n2  PRE-CANDIDATE term 1"]),
        ([HEALTHY[0], status("n2", "candidate", 2)], ["n2  CANDIDATE term 2"]),
        ([HEALTHY[0], status("n2", process=PAUSED)], ["n2  PAUSED"]),
        ([status("n1", process=DEAD), HEALTHY[1]], ["n1  DOWN      exited"]),
        ([HEALTHY[0], status("n2", pid=7)], ["n2  RESTARTED pid 7"]),
        ([*HEALTHY, status("n3", pid=9)], ["n3  STARTED   pid 9"]),
        ([status("n1", "leader", ids=IDS[:1]), HEALTHY[1]], ["n2  REMOVED   the cluster has 1 server"]),
        ([status("n1", "leader", ids=(*IDS, "x")), HEALTHY[1]], ["x   ADDED     the cluster has 3 servers"]),
    ],
)
def test_one_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, now: list[NodeStatus], expected: list[str]
) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=2))
    watcher = StatusChanges(cluster, HEALTHY)
    monkeypatch.setattr(cluster, "status", lambda: now)
    assert lines(watcher) == expected
    assert lines(watcher) == []


def test_resume_is_reported_and_no_response_is_not_a_role_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=2))
    watcher = StatusChanges(cluster, HEALTHY)
    monkeypatch.setattr(cluster, "status", lambda: [status("n1", process=PAUSED), HEALTHY[1]])
    assert lines(watcher) == ["n1  PAUSED"]
    monkeypatch.setattr(cluster, "status", lambda: HEALTHY)
    assert lines(watcher) == ["n1  RESUMED"]


def test_idle_watcher_queries_servers_only_after_a_process_change(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=2))
    watcher = StatusChanges(cluster, HEALTHY)
    monkeypatch.setattr("raftsim.local_cluster.status_changes.QUIET_S", 1e9)
    monkeypatch.setattr("raftsim.local_cluster.local_node.ClusterNode.state", lambda _: RUNNING)
    monkeypatch.setattr(cluster, "status", lambda: HEALTHY)
    assert lines(watcher, news=False) == []
    monkeypatch.setattr(cluster, "status", lambda: [HEALTHY[0], status("n2", process=PAUSED)])
    assert lines(watcher, news=False) == []
    monkeypatch.setattr("raftsim.local_cluster.local_node.ClusterNode.state", lambda _: PAUSED)
    assert lines(watcher, news=False) == ["n2  PAUSED"]


def cuts(*pairs: str) -> dict[tuple[str, str], str]:
    """Return cuts in both directions. "12" is the link between n1 and n2."""
    return {link: "cut" for a, b in pairs for link in ((f"n{a}", f"n{b}"), (f"n{b}", f"n{a}"))}


def watch(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, now: list[NodeStatus], reports: list[RoleReport] | None = None
) -> StatusChanges:
    """Return a watcher for a cluster whose status is the list `now`, which the test can change."""
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=len(now)))
    monkeypatch.setattr(cluster, "status", lambda: list(now))
    take_roles = None if reports is None else lambda: [reports.pop(0) for _ in list(reports)]
    return StatusChanges(cluster, list(now), take_roles)


@pytest.mark.parametrize(
    ("faults", "injected", "healed"),
    [
        (cuts("12", "13", "14"), "n1  ISOLATED  all peer links cut", "n1  HEALED    no longer isolated"),
        (cuts("13", "14", "23", "24"), "    PARTITION n1 n2 | n3 n4", "    HEALED    n1 n2 | n3 n4"),
        (cuts("12"), "    CUT       n1 <-> n2", "    HEALED    n1 <-> n2"),
        ({("n2", "n1"): "cut"}, "    CUT       n2 -> n1", "    HEALED    n2 -> n1"),
        ({("n1", "n2"): "loss 0.1"}, "    DEGRADED  n1 -> n2  loss 0.1", "    HEALED    n1 -> n2"),
    ],
)
def test_link_faults_and_heals_are_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, links: dict, faults: dict, injected: str, healed: str
) -> None:
    watcher = watch(tmp_path, monkeypatch, followers(4))
    links.update(faults)
    assert lines(watcher) == [injected]
    assert lines(watcher) == []
    links.clear()
    assert lines(watcher) == [healed]


def test_widened_cut_or_pause_is_not_reported_as_healed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, links: dict
) -> None:
    now = followers(3)
    watcher = watch(tmp_path, monkeypatch, now)
    links.update(cuts("12"))
    lines(watcher)
    links.update(cuts("13"))
    assert lines(watcher) == ["n1  ISOLATED  all peer links cut"]
    links.clear()  # a paused server can't report its cuts
    now[0] = status("n1", process=PAUSED)
    assert lines(watcher) == ["n1  PAUSED"]


def test_election_between_two_queries_is_reported_in_order(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    now, reports = [status("n1", "leader"), status("n2")], []
    watcher = watch(tmp_path, monkeypatch, now, reports)
    start = time.time()
    monkeypatch.setattr("raftsim.local_cluster.status_changes.SETTLE_S", 1e9)
    now[:] = status("n1", term=2), status("n2", "leader", 2)
    reports += [RoleReport(start - 9, "n1", "candidate", 1, None), RoleReport(start + 3, "n1", "follower", 2, None)]
    assert lines(watcher) == []
    reports += [
        RoleReport(start + 1, "n2", "pre-candidate", 1, None),
        RoleReport(start + 2, "n2", "candidate", 2, None),
    ]
    reports += [RoleReport(start + 4, "n2", "leader", 2, IDS[1])]
    monkeypatch.setattr("raftsim.local_cluster.status_changes.SETTLE_S", -1e9)
    assert lines(watcher, news=False) == [
        "n2  PRE-CANDIDATE term 1",
        "n2  CANDIDATE term 2",
        "n1  FOLLOWER  term 2",
        "n2  LEADER    term 2  commit 5",
    ]


def test_partially_applied_fault_is_reported_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    watcher = watch(tmp_path, monkeypatch, followers(3))
    observations = iter([cuts("12"), cuts("12", "13"), cuts("12", "13")])
    monkeypatch.setattr("raftsim.local_cluster.status_changes.link_faults", lambda _: next(observations))
    assert lines(watcher) == ["n1  ISOLATED  all peer links cut"]


@pytest.mark.parametrize("first_process", [RUNNING, DEAD])
def test_removal_before_watching_is_not_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, first_process: str
) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=2))
    removed = status("n2", process=DEAD)
    monkeypatch.setattr(cluster, "status", lambda: [status("n1", "leader", ids=IDS[:1]), removed])
    watcher = StatusChanges(cluster, [status("n1", "leader", process=first_process, ids=IDS[:1]), removed])
    assert not [line for line in lines(watcher) if "REMOVED" in line]
    assert [member.id for member in watcher.members] == [IDS[0]]
