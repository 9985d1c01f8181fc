"""Whether a membership request waits, is refused, or makes changes, given the leader's evidence."""

from dataclasses import replace
from itertools import combinations

import pytest

from raftsim.raft import errors
from raftsim.raft.config import Change, Config, Server
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.change_wait import ChangeWait
from raftsim.server.failure_detector import SILENCE_S
from raftsim.server.follower_links import LinkEvidence
from raftsim.server.member_records import MemberRecord
from raftsim.server.membership_planner import DEAD, REPLACED, REQUESTED
from raftsim.server.request_planner import (
    BROKEN_LINK,
    SHARED_ADDRESS,
    STILL_RUNNING,
    Evidence,
    Refuse,
    Wait,
    plan_request,
    plan_retry,
    shared_addresses,
)
from raftsim.server.requests import LAST_VOTER, NOT_FOUND, ChangeMembership, Join, RemovePeer

NOW = 100.0
WAIT = ChangeWait(until=NOW + 5, first_round=7)
OVERDUE = replace(WAIT, until=NOW)

# What the leader may know about a member.
SILENT = {"reached_round": 6}
RUNNING = {"reached_round": 7}
UNREACHABLE = {"reached_round": 6, "is_unreachable": True, "keeps_up": False}


def evidence_for(voters="abc", addresses=None, links=None, **members):
    """Return the evidence of leader `a`. `members` has the fields of each record that aren't the defaults."""
    servers = tuple(Server(id, (addresses or {}).get(id, f"{id}:1")) for id in voters)
    return Evidence(
        leader="a",
        config=Config(voters=tuple(voters), servers=servers),
        records={id: MemberRecord(id, **members.get(id, {})) for id in voters},
        links=links or LinkEvidence(),
        now=NOW,
        confirms_changes=True,
    )


def removal_of(id, join_id=""):
    return [Change(REMOVE, id, cause=REQUESTED, join_id=join_id)]


@pytest.mark.parametrize(("voters", "id", "reason"), [("abc", "d", NOT_FOUND), ("a", "a", LAST_VOTER)])
def test_configuration_alone_can_decide_the_outcome(voters, id, reason):
    assert plan_request(RemovePeer(id=id), WAIT, evidence_for(voters)).reason == reason


# Successors

LEAVE = RemovePeer(id="a")
PROBING = replace(WAIT, probed_from=NOW - SILENCE_S)
PROBED = replace(WAIT, probed_from=NOW - SILENCE_S - 0.1)


def working(voters, *, but=(), at=NOW - 1):
    return LinkEvidence({}, {link: at for link in combinations(voters, 2) if "".join(link) not in but})


@pytest.mark.parametrize("request_", [LEAVE, ChangeMembership(((LEARNER, "a", ""),))])
def test_leader_probes_its_successors_before_it_gives_up_its_vote(request_):
    wait = Wait(keeps_place=True, links_to_probe=(("b", "c"),))
    assert plan_request(request_, WAIT, evidence_for()) == wait
    assert plan_request(request_, PROBING, evidence_for()) == wait
    assert plan_request(request_, PROBED, evidence_for()) == Refuse(BROKEN_LINK, ("b", "c"))
    assert [change.id for change in plan_request(request_, PROBING, evidence_for(links=working("abc")))] == ["a"]


def test_probe_from_before_the_request_proves_nothing():
    assert isinstance(plan_request(LEAVE, WAIT, evidence_for(links=working("abc", at=NOW - 0.01))), Wait)


@pytest.mark.parametrize(
    ("voters", "broken", "members", "is_safe"),
    [
        ("abcd", ["bc"], {}, True),
        ("abcd", ["bc", "bd"], {}, True),
        ("abcd", ["bc", "bd", "cd"], {}, False),
        ("abcd", ["bc"], {"d": {"keeps_up": False}}, False),
        ("abcd", ["bc"], {"d": {"lost_disk_s": 0.0}}, False),
        ("abcde", ["bc", "bd", "be"], {}, True),
        ("abcde", ["bc", "de"], {}, False),
        ("ab", [], {}, True),
    ],
)
def test_majority_of_the_successors_must_be_usable_and_connected(voters, broken, members, is_safe):
    decision = plan_request(LEAVE, PROBED, evidence_for(voters, links=working(voters, but=broken), **members))
    assert decision == (removal_of("a") if is_safe else Refuse(BROKEN_LINK, ("b", "c")))


def test_successors_only_matter_if_the_leader_gives_up_its_vote():
    assert plan_request(RemovePeer(id="c"), PROBED, evidence_for("abcd")) == removal_of("c")


def test_successors_are_not_checked_if_confirmation_is_disabled():
    assert plan_request(LEAVE, PROBED, replace(evidence_for(), confirms_changes=False)) == removal_of("a")


def test_protocol_is_left_to_reject_a_change_without_a_quorum_or_an_invalid_one():
    assert plan_request(LEAVE, PROBED, evidence_for(c=UNREACHABLE)) == removal_of("a")
    no_voters = ChangeMembership(tuple((LEARNER, id, "") for id in "abc"))
    assert plan_request(no_voters, PROBED, evidence_for()) == [Change(LEARNER, id) for id in "abc"]


# Addresses

SHARED = {"b": "host:1", "c": "host:1"}
BY_ADDRESS = RemovePeer(address="host:1")
AMBIGUOUS = Refuse(SHARED_ADDRESS, ("b", "c"), "host:1")


@pytest.mark.parametrize(
    ("request_", "is_shared"),
    [
        (BY_ADDRESS, True),
        (ChangeMembership(((VOTER, "", "host:1"),)), True),
        (ChangeMembership(((VOTER, "b", "host:1"),)), False),
        (RemovePeer(address="a:1"), False),
        (Join("d", "host:1"), False),
    ],
)
def test_only_an_address_that_selects_a_member_can_be_ambiguous(request_, is_shared):
    config = evidence_for(addresses=SHARED).config
    assert shared_addresses(config, request_) == ({"host:1": ("b", "c")} if is_shared else {})


@pytest.mark.parametrize(
    ("oldest", "wait", "decision"),
    [
        (SILENT, WAIT, Wait(keeps_place=False)),
        (SILENT, OVERDUE, AMBIGUOUS),
        (RUNNING, WAIT, AMBIGUOUS),
        (UNREACHABLE, WAIT, removal_of("b")),
        (UNREACHABLE, OVERDUE, removal_of("b")),
    ],
)
def test_shared_address_only_selects_an_unreachable_member(oldest, wait, decision):
    wait = replace(wait, candidates={"host:1": ("b", "c")})
    assert plan_request(BY_ADDRESS, wait, evidence_for(addresses=SHARED, b=oldest)) == decision


def test_shared_address_does_not_select_the_member_that_remains_after_another_change():
    wait = replace(WAIT, candidates={"host:1": ("b", "c")})
    assert plan_request(BY_ADDRESS, wait, evidence_for("acd", addresses=SHARED, c=UNREACHABLE)) == AMBIGUOUS


@pytest.mark.parametrize(
    ("member", "wait", "decision"),
    [
        (SILENT, WAIT, Wait(keeps_place=False)),
        (SILENT, OVERDUE, Refuse(STILL_RUNNING, ("c",), "c:1")),
        (RUNNING, WAIT, Refuse(STILL_RUNNING, ("c",), "c:1")),
        (UNREACHABLE, WAIT, [Change(REMOVE, "c", cause=REPLACED), Change(LEARNER, "d", "c:1")]),
    ],
)
def test_new_server_only_replaces_an_unreachable_member(member, wait, decision):
    assert plan_request(Join("d", "c:1"), wait, evidence_for(c=member)) == decision


# Removal records


@pytest.mark.parametrize(
    ("member", "join_id", "decision"),
    [
        (SILENT, "process", Wait(keeps_place=True)),
        (SILENT, "", removal_of("c")),
        (RUNNING, "process", removal_of("c", "process")),
        (UNREACHABLE, "process", removal_of("c")),
    ],
)
def test_removal_keeps_out_a_process_that_was_running(member, join_id, decision):
    assert plan_request(RemovePeer(id="c"), WAIT, evidence_for(c=member | {"join_id": join_id})) == decision


# Rejections by the protocol

PLANNED = ChangeMembership(((REMOVE, "c", ""),), DEAD)


@pytest.mark.parametrize(
    ("reason", "request_", "wait", "decision"),
    [
        (errors.UNCONFIRMED, PLANNED, OVERDUE, Wait(keeps_place=True)),
        (errors.NO_REPLY_YET, LEAVE, WAIT, Wait(keeps_place=False)),
        (errors.NO_REPLY_YET, LEAVE, OVERDUE, None),
        (errors.NO_REPLY_YET, PLANNED, WAIT, None),
        (errors.LAGGING, LEAVE, WAIT, None),
        (errors.INVALID_CHANGE, LEAVE, WAIT, None),
    ],
)
def test_request_waits_for_replies_that_the_protocol_needs(reason, request_, wait, decision):
    assert plan_retry(request_, wait, reason, NOW) == decision
