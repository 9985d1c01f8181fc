"""Membership is only reported when the servers prove it, and roles select only members."""

from pathlib import Path
from typing import Any

import pytest

from raftsim.agent.process import DEAD, RUNNING
from raftsim.base.log_markers import CONFIG_IN_EFFECT
from raftsim.local_cluster import action_log
from raftsim.local_cluster.cluster_spec import ClusterSpec, make_plan
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.history import was_member
from raftsim.local_cluster.membership import selectable, with_membership


def up(name: str, members: str, index: int = 1, *, committed: bool = True, **fields: Any) -> NodeStatus:
    """`members` has a letter for each member, which is uppercase for a non-voter."""
    servers = [{"id": id.lower(), "address": id.lower(), "voter": id.islower()} for id in members]
    raft: Any = {"id": name, "role": "follower", "term": 1, "leader": None, **fields}
    raft["configuration"] = {"index": index, "committed": committed, "servers": servers}
    return NodeStatus(name, 1, RUNNING, "", name, raft)


def down(name: str) -> NodeStatus:
    return NodeStatus(name, None, DEAD, "", name, None)


# The statuses, the expected memberships, and the servers that a role can select. Server d has never been removed.
CASES = {
    "dead member": ([up("a", "abc"), up("b", "abc"), down("c")], "voter voter voter", "abc"),
    "non-voter": ([up("a", "aD"), up("d", "")], "voter non-voter", "ad"),
    "never joined": ([up("a", "a"), up("d", "")], "voter none", "a"),
    "never joined, alone": ([down("a"), up("d", "")], "unknown unknown", ""),
    "removed leader": (
        [up("a", "abc", role="leader"), up("b", "bc", 5), up("c", "bc", 5)],
        "removed voter voter",
        "bc",
    ),
    "removed, no quorum": ([up("a", "abc"), up("b", "bc", 5), down("c")], "unknown unknown unknown", "b"),
    "possibly stale": ([up("a", "abc"), down("b"), down("c")], "unknown unknown unknown", "a"),
    "uncommitted": ([up("a", "ab", 5, committed=False), up("b", "abc"), up("c", "abc")], "voter voter voter", "abc"),
    "only the leader reports": ([up("a", "ab"), up("b", "", leader="a"), down("c")], "voter voter removed", "ab"),
    "recovered": ([up("a", "a", 3), up("b", "abc", 9), down("c")], "voter removed removed", "a"),
    "two histories": ([up("a", "a", history_id="x"), up("b", "b", 9, history_id="y")], "unknown unknown", ""),
    "changed ID": ([up("a", "aB"), up("b", "", id="new")], "voter unknown", "a"),
}


@pytest.mark.parametrize(("statuses", "memberships", "names"), CASES.values(), ids=CASES)
def test_membership(statuses: list[NodeStatus], memberships: str, names: str) -> None:
    statuses = with_membership(statuses, {name: name for name in "abcd"}, lambda name, _: name != "d")
    assert [status.plain()["membership"] for status in statuses] == memberships.split()
    assert [status.name for status in selectable(statuses)] == list(names)


def test_initial_server_was_a_member_once_the_cluster_has_formed(tmp_path: Path) -> None:
    plan = make_plan(ClusterSpec(), tmp_path)
    assert not was_member(tmp_path, plan, "n3", 9)
    action_log.note(tmp_path, action_log.Action(0.0, action_log.START, "n3"))
    assert was_member(tmp_path, plan, "n3", 9)


@pytest.mark.parametrize(
    ("logged_by", "index", "expected"), [("n1 n2", 5, True), ("n1 n4", 5, False), ("n1 n2", 10, False)]
)
def test_added_server_was_a_member_if_a_majority_logged_it(
    tmp_path: Path, logged_by: str, index: int, *, expected: bool
) -> None:
    plan = make_plan(ClusterSpec(), tmp_path).with_added_node(tmp_path)
    *voters, added = (node.id for node in plan.nodes)
    message = f"{CONFIG_IN_EFFECT} index={index} voters={','.join(voters)} non-voters={added}"
    for name in logged_by.split():
        (tmp_path / name).mkdir()
        (tmp_path / name / "agent.log").write_text(f"2026-01-01T00:00:00Z [INFO]  raftsim.raft: {message}\n")
    assert was_member(tmp_path, plan, "n4", 9) is expected
