"""Verdicts on clusters whose servers run, but have broken links or are between two leaders."""

from collections.abc import Collection, Sequence
from dataclasses import replace

import pytest

from raftsim.ops.why.diagnosis import Diagnosis, Health, diagnose
from raftsim.ops.why.findings import Cause, Confidence
from raftsim.products.observation import (
    FollowerReport,
    GossipActivity,
    LeaderReport,
    Member,
    Neighbor,
    Observation,
    RaftTimings,
    Reachability,
    Round,
    Survey,
)


def member(number: int, *, voter: bool = True) -> Member:
    host = f"192.0.2.{number}"
    return Member(id=f"n{number}", address=f"{host}:2", api_address=f"http://{host}:1", voter=voter)


PAIR = (member(1), member(2))
TRIO = (*PAIR, member(3))
WITH_LEARNER = (*PAIR, member(3, voter=False))


def view(own: Member, members: Sequence[Member], leader: str = "", lost: Collection[str] = ()) -> Observation:
    heartbeats_s = {other.id: 0.01 for other in members if other != own}
    return Observation(
        address=own.api_address,
        id=own.id,
        leader=leader,
        is_leader=leader == own.id,
        leader_contact_s=0.0 if leader else None,
        gossip=GossipActivity(received=True, probe_succeeded=True, saw_failure=False),
        timings=RaftTimings(heartbeats_s=heartbeats_s) if leader == own.id else None,
        members=tuple(members),
        neighbors=tuple(Neighbor(member=other, alive=other.id not in lost) for other in members),
    )


def diagnosis_of(*rounds: Sequence[Observation], **ports: Reachability) -> Diagnosis:
    """Diagnose rounds that are 3 seconds and one commit apart. `ports` has the failing Raft ports, by server."""
    states = {one.address: ports.get(one.id, Reachability.OK) for one in TRIO}
    timed = (
        tuple(replace(seen, at_s=3.0 * number, commit_index=number) for seen in views)
        for number, views in enumerate(rounds)
    )
    return diagnose(Survey(product="nomad", rounds=tuple(Round(observations=views, ports=states) for views in timed)))


def named(diagnosis: Diagnosis, cause: Cause) -> set[str]:
    return {key for finding in diagnosis.findings if finding.cause is cause for key in finding.servers}


@pytest.mark.parametrize(
    ("members", "lost", "expected"),
    [
        (PAIR, {}, {"n1", "n2"}),
        (TRIO, {}, set()),
        (TRIO, {"n1": ["n3"], "n2": ["n3"]}, {"n3"}),
        (TRIO, {"n1": ["n3"]}, set()),
        (WITH_LEARNER, {"n1": ["n2"]}, {"n2"}),
        (WITH_LEARNER, {"n1": ["n2", "n3"], "n2": ["n1"]}, {"n1"}),
    ],
)
def test_broken_links(members: Sequence[Member], lost: dict[str, list[str]], expected: set[str]) -> None:
    views = [view(own, members, lost=lost.get(own.id, ())) for own in members]
    assert named(diagnosis_of(views, views, views), Cause.NETWORK) == expected


def test_server_is_not_blamed_for_faulty_peer() -> None:
    views = [view(PAIR[0], PAIR, lost=["n2"]), view(PAIR[1], PAIR, lost=["n1"])]
    assert named(diagnosis_of(views, views, views, n2=Reachability.UNREACHABLE), Cause.NETWORK) == {"n2"}
    views[1] = replace(views[1], raft_address="192.0.2.9:2")
    moved = diagnosis_of(views, views, views, n2=Reachability.REFUSED)
    assert (named(moved, Cause.NETWORK), named(moved, Cause.ADDRESS)) == (set(), {"n2"})


def test_election_is_not_an_outage() -> None:
    led, leaderless = ([view(own, TRIO, leader) for own in TRIO] for leader in ("n1", ""))
    electing = diagnosis_of(led, led, leaderless)
    assert electing.health is Health.UNKNOWN
    assert {finding.confidence for finding in electing.findings} == {Confidence.SYMPTOM}
    assert diagnosis_of(led, leaderless, leaderless).health is Health.OUTAGE


def test_followers_must_be_able_to_forward_to_the_leader() -> None:
    views = [view(own, TRIO, "n1") for own in TRIO]
    assert diagnosis_of(views, views, n1=Reachability.UNREACHABLE).health is Health.HEALTHY
    views[1] = replace(views[1], forwarding_timed_out=True)
    assert named(diagnosis_of(views, views, n1=Reachability.UNREACHABLE), Cause.NETWORK) == {"n1"}


def test_server_that_looks_foreign_can_complete_a_quorum() -> None:
    """Nomad and Consul accept the acknowledgments of a server with a new ID."""
    stranger = replace(TRIO[1], id="new")
    views = [view(TRIO[0], TRIO, "n1"), view(stranger, [stranger])]
    assert diagnosis_of(views, views, n3=Reachability.REFUSED).health is Health.UNKNOWN
    lasting = diagnosis_of(views, views, views, n3=Reachability.REFUSED)
    assert lasting.health is Health.DEGRADED
    assert Cause.NO_LEADER not in {finding.cause for finding in lasting.findings}
    commands = [step.command for finding in lasting.findings for step in finding.steps]
    assert not any("n2" in command for command in commands)  # removing it would lose quorum


def test_foreign_server_does_not_make_the_members_foreign() -> None:
    stranger = replace(TRIO[2], id="new")
    views = [view(TRIO[0], TRIO), view(TRIO[1], TRIO), view(stranger, [stranger, replace(TRIO[0], id="other")])]
    assert named(diagnosis_of(views, views, views), Cause.FOREIGN) == {"n3"}


def test_one_blocked_port_does_not_hide_a_stopped_server() -> None:
    views = [view(PAIR[0], PAIR)]
    assert named(diagnosis_of(views, views, n1=Reachability.UNREACHABLE, n2=Reachability.REFUSED), Cause.DOWN) == {"n2"}


def rebootstrapped(own: Member, leader: str) -> Observation:
    """Return the view of a server that bootstrapped its own cluster. It rejects the token, so it shows no IDs."""
    members = (Member(address=own.address),)
    is_leader = leader == own.address
    return Observation(address=own.api_address, denied="403", leader=leader, is_leader=is_leader, members=members)


@pytest.mark.parametrize("members", [PAIR, TRIO])
@pytest.mark.parametrize("leader", [TRIO[0].address, ""])
def test_rebootstrapped_server_is_not_a_follower(members: Sequence[Member], leader: str) -> None:
    """The real leader keeps contacting the server's address, which makes the server step down."""
    *others, last = members
    views = [*(view(own, members, "n1") for own in others), rebootstrapped(last, leader)]
    diagnosis = diagnosis_of(views, views, views)
    assert diagnosis.health is Health.DEGRADED
    assert named(diagnosis, Cause.FOREIGN) == {last.id}


def test_rebootstrapped_leader_does_not_inherit_its_followers() -> None:
    """A follower reports the old leader's address until its heartbeat timeout expires."""
    address = TRIO[0].address
    views = [rebootstrapped(TRIO[0], address), view(TRIO[1], TRIO, address)]
    diagnosis = diagnosis_of(views, views, views, n3=Reachability.SILENT)
    assert not diagnosis.writable
    assert named(diagnosis, Cause.FOREIGN) == {"n1"}
    assert not named(diagnosis, Cause.NETWORK)


def test_removed_server_does_not_vouch_for_an_unknown_cluster() -> None:
    """Vault shows no members without a valid token, so this leader may have bootstrapped a new cluster."""
    leader = replace(rebootstrapped(PAIR[0], PAIR[0].address), members=(), cluster_id="new")
    views = [leader, Observation(address=PAIR[1].api_address, sealed=True, removed=True)]
    assert diagnosis_of(views, views, views).writable is None


def test_follower_that_rejects_the_leaders_token_is_not_verified() -> None:
    """A rebootstrapped server adds its gossip peers to its own configuration, so that can list several members."""
    *others, last = TRIO
    peers = (Member(address=last.address), Member(address=TRIO[1].address))
    followers = tuple(FollowerReport(id=one.id, contact_s=0.0) for one in TRIO[1:])
    report = LeaderReport(leader="n1", members=tuple(TRIO), followers=followers)
    views = [replace(view(own, TRIO, "n1"), report=report) for own in others]
    views.append(replace(rebootstrapped(last, TRIO[0].address), members=peers))
    assert diagnosis_of(views, views, views).health is Health.UNKNOWN
