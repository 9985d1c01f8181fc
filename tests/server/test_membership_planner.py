"""Examples and properties of the planner's rules."""

import re
from dataclasses import replace
from itertools import combinations_with_replacement
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.config import Change, Config, Removal, Server, of, simple
from raftsim.raft.roles import LEARNER, MOVE, REMOVE, VOTER
from raftsim.server import membership_planner as planner
from raftsim.server.member_records import MemberRecord
from raftsim.server.membership_planner import Policy, plan_changes, plan_join
from raftsim.server.requests import (
    Join,
)
from raftsim.server.server_health import DATA_LOST, NO_FIRST_REPLY, SILENT, SLOW, UNREACHED, Trouble

STABLE_S = AutopilotConfig().server_stabilization_time_ns / 1e9
NON_VOTERS = ("n", "x")


def server(id: str, *, dead: bool = False, sick: bool = False, since: float = 0.0) -> MemberRecord:
    why = Trouble(UNREACHED, 60.0) if dead else Trouble(NO_FIRST_REPLY) if sick else None
    return MemberRecord(id, is_dead=dead, keeps_up=not dead, trouble=why, stable_s=STABLE_S - since)


def planned(*servers: MemberRecord, returning: tuple[str, ...] = (), **fields: Any) -> list[str]:
    """Return the planned changes as strings such as "remove d", with the reason if a change has to wait."""
    members = Config(
        voters=tuple(server.id for server in servers if server.id not in NON_VOTERS),
        learners=tuple(server.id for server in servers if server.id in NON_VOTERS),
        servers=tuple(Server(server.id, server.id) for server in servers),
        returning=returning,
    )
    found = plan_changes(members, {server.id: server for server in servers}, Policy(AutopilotConfig(**fields), 1.0))
    verbs = {VOTER: "promote", REMOVE: "remove"}
    return [f"{verbs[wish.op]} {wish.id}" + (f": {wish.held_back}" if wish.held_back else "") for wish in found]


A, B, C, D, E = (server(id) for id in "abcde")


def dead(*ids: str) -> list[MemberRecord]:
    return [server(id, dead=True) for id in ids]


RISKS = [  # voters; a pattern for the reason that the dead voters must stay, or ""
    ([A, B, *dead("c")], ""),
    ([A, B, C, *dead("d")], ""),
    ([A, B, C, *dead("d", "e")], ""),
    ([A, *dead("b")], "1/2 voters are dead.*at most 0"),
    ([A, *dead("b", "c")], "2/3 voters are dead.*at most 1"),
    ([A, B, *dead("c", "d")], "2/4 voters are dead.*at most 1"),
    ([A, B, *dead("c", "d", "e")], "3/5 voters are dead.*at most 2"),
    ([A, server("b", sick=True), *dead("c")], "only 1/2.*healthy"),
    (
        [A, B, server("c", sick=True), *dead("d", "e")],
        "only 2/4.*healthy",
    ),
    ([A, B, C, server("d", sick=True), *dead("e")], ""),
]


@pytest.mark.parametrize(("voters", "why"), RISKS)
def test_removals_never_exceed_the_fault_tolerance(voters: list[MemberRecord], why: str) -> None:
    gone = [voter.id for voter in voters if voter.is_dead]
    for id, change in zip(gone, planned(*voters), strict=True):
        assert re.fullmatch(f"remove {id}: {why}.*" if why else f"remove {id}", change)


@pytest.mark.parametrize("size", range(1, 8))
def test_removals_leave_a_majority_of_healthy_voters(size: int) -> None:
    """Remove servers until autopilot plans no more removals, for every combination of server states."""
    most_removed = 0
    for states in combinations_with_replacement(["dead", "sick", "healthy"], size):
        voters = [server(str(n), dead=state == "dead", sick=state == "sick") for n, state in enumerate(states)]
        while steps := [text.removeprefix("remove ") for text in planned(*voters) if ":" not in text]:
            voters = [voter for voter in voters if voter.id != steps[0]]
            assert sum(1 for voter in voters if not voter.trouble) * 2 > len(voters), states
        most_removed = max(most_removed, size - len(voters))
    assert most_removed == (size - 1) // 2


def test_min_quorum_and_cleanup_dead_servers_prevent_removal() -> None:
    five = [A, B, C, *dead("d", "e")]
    assert planned(*five, min_quorum=4) == ["remove d", "remove e"]
    assert planned(*five[:4], min_quorum=4) == ["remove d: MinQuorum is 4, but only 3 would remain"]
    assert planned(A, B, *dead("c"), cleanup_dead_servers=False) == ["remove c: CleanupDeadServers is false"]


def test_non_voters_are_removed_before_voters() -> None:
    learner, gone = server("n"), server("x", dead=True)
    assert planned(A, *dead("b"), learner, gone) == [
        "promote n",
        "remove x: only 1/2 of the resulting voters keep up with the log, which isn't a majority",
        "remove b: 1/2 voters are dead, but at most 0 can be removed",
    ]
    assert planned(A, gone, min_quorum=2) == ["remove x: MinQuorum is 2, but only 1 would remain"]


def test_servers_are_promoted_only_after_the_stabilization_time() -> None:
    late = "it has been healthy for 4.0 s, but ServerStabilizationTime is 10 s"
    assert planned(A, server("n", since=6.0)) == [f"promote n: {late}"]
    assert planned(A, server("n", since=6.0), server_stabilization_time_ns=4 * 10**9) == ["promote n"]
    assert planned(A, server("n", sick=True)) == ["promote n: it hasn't responded to this leader yet"]


def test_wiped_voter_needs_to_catch_up_but_not_to_stabilize() -> None:
    assert planned(A, server("n", since=STABLE_S), returning=("n",)) == ["promote n"]
    assert planned(A, MemberRecord("n", has_caught_up=False), returning=("n",)) == []


def test_manual_lists_every_rule_in_order():
    manual = (Path(__file__).parents[2] / "docs/reference/operations.md").read_text()
    table = manual.partition("### Automatic changes")[2].partition("###")[0]
    assert re.findall(r"^\| `([a-z ]+)`", table, re.MULTILINE) == [planner.REPLACED, *planner._PRIORITIES]


# Properties

CONDITIONS = [
    *[{}] * 6,
    {"stable_s": 1.0},
    {"moved_to": "elsewhere"},
    {"is_leaving": True},
    {"trouble": Trouble(SILENT)},
    {"trouble": Trouble(DATA_LOST), "lost_disk_s": 0.5},
    {"trouble": Trouble(DATA_LOST), "lost_disk_s": 2.0},
    *(
        {"trouble": Trouble(SLOW), "keeps_up": False, "has_caught_up": False, "is_leaving": is_leaving, **reach}
        for is_leaving in (False, True)
        for reach in ({}, {"is_unreachable": True}, {"is_unreachable": True, "is_dead": True})
    ),
]
POLICIES = st.builds(
    lambda cleanup, size: Policy(AutopilotConfig(cleanup_dead_servers=cleanup, min_quorum=size), 1.0),
    st.booleans(),
    st.integers(0, 4),
)


@st.composite
def clusters(draw):
    """Draw a configuration that `a` leads, and its members' records."""
    config, records = of("a"), {"a": A}
    for id in "bcdefg"[: draw(st.integers(0, 6))]:
        op = draw(st.sampled_from([VOTER, VOTER, LEARNER]))
        config = simple(config, [Change(op, id, id, returning=draw(st.booleans()))])
        records[id] = replace(server(id), **draw(st.sampled_from(CONDITIONS)))
        if op == LEARNER:
            records[id].lost_disk_s = None
    return config, records


def startable(config, records, policy):
    return [change for change in plan_changes(config, records, policy) if not change.held_back]


def applied(config, change):
    return simple(config, [Change(change.op, change.id, change.address, returning=change.rule == planner.LOST_DISK)])


def has_quorum(config, records):
    return 2 * sum(records[id].keeps_up and records[id].lost_disk_s is None for id in config.voters) > len(
        config.voters
    )


@given(clusters(), POLICIES)
def test_every_change_is_justified_and_leaves_a_quorum(cluster, policy):
    config, records = cluster
    for change in startable(config, records, policy):
        record, after = records[change.id], applied(config, change)
        assert after != config
        assert has_quorum(after, records)
        if change.op == REMOVE:
            assert record.is_unreachable
            assert record.is_leaving or (record.is_dead and policy.autopilot.cleanup_dead_servers)
            assert record.is_leaving or len(after.voters) >= min(policy.autopilot.min_quorum, len(config.voters))
        elif change.op == VOTER:
            assert record.keeps_up
            assert change.id in config.returning or (not record.trouble and record.stable_s >= STABLE_S)
        elif change.op == LEARNER:
            assert record.lost_disk_s > policy.lost_disk_grace_s


@given(clusters(), POLICIES)
def test_planning_ends_with_a_vote_and_the_right_address_for_every_healthy_server(cluster, policy):
    config, records = cluster
    had_quorum = has_quorum(config, records)
    steps = 0
    while changes := startable(config, records, policy):
        change, steps = changes[0], steps + 1
        assert steps <= 2 * len(cluster[0].servers)
        config = applied(config, change)
        records = {id: records[id] for id in config.members()}
        if change.op in (MOVE, LEARNER):
            records[change.id] = server(change.id)
    for id, record in records.items() if had_quorum else ():
        assert record.moved_to is None
        assert not (record.is_leaving and record.is_unreachable)
        assert (record.lost_disk_s or 0) <= policy.lost_disk_grace_s
        assert id in config.voters or record.trouble or record.stable_s < STABLE_S


@given(clusters(), st.sampled_from("bz"), st.sampled_from("bcz"))
def test_join_never_grants_a_vote_and_is_idempotent(cluster, id, address):
    config, records = cluster
    after = simple(config, plan_join(config, records, Join(id, address)))
    assert after.address(id) == address
    assert set(after.voters) <= set(config.voters)
    assert set(config.members()) - set(after.members()) <= ({address} if id not in records else set())
    assert plan_join(after, records, Join(id, address)) == []


@pytest.mark.parametrize(
    ("excluded", "join_id", "cited", "admitted"),
    [
        ("p1", "p1", 7, False),
        ("p1", "p2", 7, True),
        ("p1", "", None, True),
        ("", "p1", 7, True),
        ("", "p1", None, False),
        ("", "p1", 0, False),
        ("", "p1", 6, False),
    ],
)
def test_removed_server_returns_unless_it_is_excluded_or_its_request_is_old(excluded, join_id, cited, admitted):
    removal = Removal("z", 7, planner.REQUESTED, excluded)
    result = plan_join(replace(of("a"), removed=(removal,)), {"a": A}, Join("z", "z", join_id, cited))
    assert result == ([Change(LEARNER, "z", "z")] if admitted else removal)
