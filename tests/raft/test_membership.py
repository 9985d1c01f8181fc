"""Section 6: servers use a configuration as soon as it is in their log; changes are made one at a time."""

import pytest

from raftsim.raft.config import Change, enter_joint, of, simple
from raftsim.raft.errors import (
    CHANGE_IN_FLIGHT,
    INVALID_CHANGE,
    NO_OWN_COMMIT,
    NO_REPLY_YET,
    UNCONFIRMED,
    NotLeader,
    Rejected,
)
from raftsim.raft.log import CONFIG, Entry, HardState
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.output import ConfigChanged, RolledBack
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, LEARNER
from raftsim.raft.settings import Settings
from tests.raft.harness import PLAIN, Cluster, Host, command, log_of, terms_of
from tests.raft.members import ANY_ROUND, add, change, listen, rejection, remove, settled

THREE = of("a", "b", "c")
FOUR = simple(THREE, [listen("d")])


# refused changes


def test_change_requires_commit_in_current_term() -> None:
    """Changes from different terms can have disjoint majorities, even though each change is safe in isolation.

    For example, S1 appends a change in term 1, S2 appends a different change in term 2, and S1 is reelected.
    """
    cluster = Cluster("a", "b", "c", "d")
    cluster.elect("a")
    cluster.beat("a")
    cluster["b"].time_out()
    while cluster.raft("b").role != LEADER:
        assert cluster.deliver()
    assert cluster.raft("b").commit == 2
    assert rejection(cluster["b"], remove("a")) == NO_OWN_COMMIT
    cluster.run()
    assert cluster.raft("b").ready
    assert change(cluster["b"], remove("a")) == 4


def test_one_change_at_a_time() -> None:
    """Two uncommitted changes of one voter each are together a change of two, which needs joint consensus."""
    cluster, leader = settled("a", "b", "c")
    change(leader, remove("c"))
    assert rejection(leader, remove("b")) == CHANGE_IN_FLIGHT
    cluster.run()
    change(leader, remove("b"))
    assert leader.raft.config.voters == ("a",)


def test_invalid_change_or_change_on_follower_is_rejected() -> None:
    cluster, leader = settled("a", "b", "c")
    assert rejection(leader, Change(LEARNER, "d")) == INVALID_CHANGE  # no address
    assert rejection(leader, Change("promote", "b")) == INVALID_CHANGE
    assert rejection(leader, remove("a"), remove("b"), remove("c")) == INVALID_CHANGE
    for nothing in ([], [add("b")], [remove("d")], [remove("b"), add("b")]):
        assert rejection(leader, *nothing) == INVALID_CHANGE
    with pytest.raises(NotLeader):
        change(cluster["b"], add("d"))
    _, alone = settled("a")
    assert rejection(alone, remove("a")) == INVALID_CHANGE


def test_configuration_size_is_limited_to_one_mebibyte() -> None:
    _, leader = settled("a", "b", "c")
    address = "d" * (1 + 2**20 - FOUR.size)
    assert rejection(leader, Change(LEARNER, "d", address + "d")) == INVALID_CHANGE
    change(leader, Change(LEARNER, "d", address))
    assert leader.raft.config.size == 2**20


@pytest.mark.parametrize("removed", ["b", "c"])
def test_voter_change_waits_for_new_quorum_to_confirm_a_round(removed: str) -> None:
    cluster, leader = settled("a", "b", "c")
    round = leader.raft.round + 1
    with pytest.raises(Rejected, match=UNCONFIRMED):
        leader.raft.change([remove(removed)], leader.time.now, round)
    assert leader.raft.deadline == leader.time.now
    leader.wake()
    leader.receive(AppendReply(1, removed, "a", ok=True, index=2, round=round))
    with pytest.raises(Rejected, match=UNCONFIRMED):
        leader.raft.change([remove(removed)], leader.time.now, round)
    assert leader.raft.deadline > leader.time.now  # the round has already started
    cluster.run()
    assert leader.raft.change([remove(removed)], leader.time.now, round) == (3, 1)


@pytest.mark.parametrize(("wanted", "confirm"), [(listen("d"), True), (remove("c"), False)])
def test_confirmation_is_skipped_for_non_voters_or_if_disabled(wanted: Change, confirm: bool) -> None:
    _, leader = settled("a", "b", "c", settings=Settings(confirm_changes=confirm))
    assert leader.raft.change([wanted], leader.time.now, leader.raft.round + 1) == (3, 1)


def test_follower_is_responsive_for_one_election_timeout() -> None:
    _, leader = settled("a", "b", "c", settings=Settings().scaled(3))
    with pytest.raises(Rejected, match=NO_REPLY_YET):
        leader.raft.change([remove("c")], leader.time.now + 3.01, ANY_ROUND)
    assert leader.raft.change([remove("c")], leader.time.now + 2.99, ANY_ROUND) == (3, 1)


# configurations count when they are appended


def test_leader_uses_configuration_when_appended() -> None:
    """If servers used it only when it is applied, some would count the old majority and others the new one."""
    cluster, leader = settled("a", "b", "c", "d", config=FOUR)
    cluster.down.add("c")
    index = change(leader, add("d"))
    assert leader.raft.config.voters == ("a", "b", "c", "d")
    leader.receive(AppendReply(1, "b", "a", ok=True, index=index))
    assert leader.raft.commit == index - 1  # two of four
    leader.receive(AppendReply(1, "d", "a", ok=True, index=index))
    assert leader.raft.commit == index


def test_follower_uses_configuration_when_appended() -> None:
    host = Host("b", log_of(THREE))
    host.receive(Append(1, "a", "b", 1, 0, [Entry(1, CONFIG, FOUR)], 0, 1))
    assert (host.raft.config, host.raft.config_index, host.raft.commit) == (FOUR, 2, 0)
    assert host.events[-1] == ConfigChanged(2, FOUR)


def test_a_new_server_gets_the_whole_log_and_then_votes() -> None:
    cluster, leader = settled("a", "b", "c", "d", config=THREE)
    change(leader, listen("d"))
    cluster.run()
    change(leader, add("d"))
    cluster.run()
    cluster.beat("a")
    assert cluster.raft("d").log.slice(0, 9) == leader.raft.log.slice(0, 9)
    cluster.down.add("a")
    cluster.elect("d")


def test_learner_replicates_but_does_not_count_toward_quorum() -> None:
    cluster, leader = settled("a", "b", "c", "d", config=THREE)
    change(leader, listen("d"))
    cluster.run()
    cluster.down = {"b", "c"}
    leader.propose(b"x")
    cluster.run()
    assert terms_of(cluster.raft("d")) == terms_of(leader.raft)
    assert leader.raft.commit == 3


def test_restart_loads_configuration_from_log() -> None:
    """A server that takes the members from its start-up list instead could form a quorum with removed servers."""
    cluster, leader = settled("a", "b", "c")
    change(leader, remove("c"))
    cluster.run()
    cluster["b"].restart()
    assert cluster.raft("b").config.voters == ("a", "b")
    assert (cluster.raft("b").config_index, cluster.raft("b").commit) == (3, 0)


# leaving


def test_removed_leader_excludes_itself_from_quorum_and_steps_down_on_commit() -> None:
    """If it counted itself, one leader of two servers could commit its own removal while the other lacks that entry."""
    cluster, leader = settled("a", "b", "c")
    index = change(leader, remove("a"))
    assert (leader.raft.role, leader.raft.commit) == (LEADER, index - 1)
    leader.receive(AppendReply(1, "b", "a", ok=True, index=index))
    assert leader.raft.commit == index - 1  # b alone is no majority of b and c
    leader.take()
    leader.receive(AppendReply(1, "c", "a", ok=True, index=index))
    assert (leader.raft.commit, leader.raft.role, leader.raft.leader) == (index, FOLLOWER, None)
    assert {(message.dst, message.commit) for message in leader.took(Append)} == {("b", index), ("c", index)}
    for _ in range(3):
        leader.time_out()
    assert (leader.raft.role, leader.take()) == (FOLLOWER, [])
    assert cluster.raft("b").term == 1


def test_leader_can_be_removed_from_two_server_cluster() -> None:
    cluster, leader = settled("a", "b")
    change(leader, remove("a"))
    cluster.run()
    assert leader.raft.role == FOLLOWER
    assert (cluster.raft("b").role, cluster.raft("b").commit) == (LEADER, 4)


def test_server_with_uncommitted_removal_can_campaign() -> None:
    """In a two-server cluster, the removed server may hold the only copy of its removal.

    If it didn't campaign, the other server would wait for its vote indefinitely.
    """
    cluster, leader = settled("a", "b")
    change(leader, remove("a"))
    leader.restart()
    cluster["b"].restart()
    for _ in range(3):
        cluster["b"].time_out()
        cluster.run()
    assert cluster.raft("b").role != LEADER
    cluster.time.now += 1.0
    leader.time_out()
    cluster.run()
    assert (leader.raft.role, leader.raft.config.voters) == (FOLLOWER, ("b",))
    assert leader.raft.commit == 4
    assert (cluster.raft("b").role, cluster.raft("b").commit) == (LEADER, 5)


def test_server_unaware_of_its_removal_does_not_disrupt_cluster() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("c")
    change(leader, remove("c"))
    cluster.run()
    cluster.down.clear()
    for _ in range(10):
        cluster.beat("a")
        cluster["c"].wake()
        cluster.run()
    assert (leader.raft.role, leader.raft.term) == (LEADER, 1)


# check-quorum and new servers


def test_new_voter_gets_check_quorum_grace_period() -> None:
    """If a new voter were treated as unreachable before its first reply, the leader would step down immediately."""
    cluster, leader = settled("a", "b", config=of("a"))
    for _ in range(30):
        leader.time_out()
    change(leader, listen("b"))
    cluster.run()
    change(leader, add("b"))
    added = leader.time.now
    while leader.raft.config.voters == ("a", "b"):
        leader.time_out()
    assert leader.time.now > added + leader.settings.election_timeout_max_s
    assert (leader.raft.role, leader.raft.config.voters) == (LEADER, ("a",))  # the change was taken back


# A return to the configuration before, when one is removed from the log or finds no quorum.


def test_truncation_reverts_configuration() -> None:
    """Otherwise, a dead leader's uncommitted configuration would continue to decide elections."""
    host = Host("b", [*log_of(THREE, 1), Entry(1, CONFIG, simple(THREE, [add("d")]))], hard=HardState(1))
    assert host.raft.config_index == 3
    host.receive(Append(2, "a", "b", 2, 1, [command(2, 3)], 0, 1))
    assert (host.raft.config, host.raft.config_index) == (THREE, 1)
    assert host.events[-1] == ConfigChanged(1, THREE)


def test_overwritten_configuration_is_replaced_and_emits_event() -> None:
    """The node updates its connections on these events. Without the event, it would keep dialing removed servers."""
    theirs = simple(THREE, [remove("c")])
    host = Host("b", [*log_of(THREE), Entry(1, CONFIG, simple(THREE, [add("d")]))], hard=HardState(1))
    host.receive(Append(2, "a", "b", 1, 0, [Entry(2, CONFIG, theirs)], 0, 1))
    assert (host.raft.config, host.raft.config_index) == (theirs, 2)
    assert host.events[-1] == ConfigChanged(2, theirs)


# a change that finds no quorum


def beats(cluster: Cluster, leader: Host) -> tuple[bool, tuple[str, ...], tuple[str, ...]]:
    """Let the leader send heartbeats for 1.5 s. Returns whether it still leads, and the voters."""
    for _ in range(15):
        cluster.beat(leader.id)
    return leader.raft.role == LEADER, leader.raft.config.voters, leader.raft.config.outgoing


CHANGES = [
    ([listen("b")], "c"),  # the new configuration is (a c)
    ([remove("b")], "c"),
    ([remove("a")], "c"),  # (b c)
    ([add("d"), add("e"), remove("b"), remove("c")], "de"),  # (a d e) and (a b c)
]


@pytest.mark.parametrize(("changes", "silent"), CHANGES)
def test_leader_rolls_back_change_without_quorum(changes: list[Change], silent: str) -> None:
    """If it resigned, no server could be elected that has the new configuration in its log."""
    first = simple(simple(THREE, [listen("d")]), [listen("e")])
    cluster, leader = settled(*"abcde", config=first)
    cluster.down = {*silent}
    last = change(leader, *changes)
    assert leader.raft.config.voters != THREE.voters
    assert beats(cluster, leader) == (True, THREE.voters, ())
    assert (leader.raft.config_index, leader.raft.commit, leader.raft.open_to_change) == (last + 1, last + 1, True)
    assert all(cluster.raft(id).config == first for id in {*"abcde"} - {*silent})


@pytest.mark.parametrize("changes", [changes for changes, _ in CHANGES])
def test_isolated_leader_rolls_back_change_before_stepping_down(changes: list[Change]) -> None:
    """It can't know which servers will come back, and the old configuration accepts every quorum of the new one."""
    cluster, leader = settled(*"abcde", config=simple(simple(THREE, [listen("d")]), [listen("e")]))
    change(leader, *changes)
    cluster.down = {*"bcde"}
    assert beats(cluster, leader) == (False, THREE.voters, ())


def test_a_change_that_relaxes_the_quorum_is_not_rolled_back() -> None:
    """Two of the remaining three voters can elect a leader, while the old configuration needs three."""
    cluster, leader = settled("a", "b", "c", "d")
    change(leader, remove("d"))
    cluster.down = {"b", "c", "d"}
    assert beats(cluster, leader) == (False, THREE.voters, ())


def test_a_leader_without_check_quorum_rolls_a_change_back_only_once() -> None:
    cluster, leader = settled("a", "b", "c", settings=Settings(check_quorum=False))
    index = change(leader, remove("b"))
    cluster.down = {"b", "c"}
    assert beats(cluster, leader) == (True, THREE.voters, ())
    assert [event for event in leader.events if isinstance(event, RolledBack)] == [RolledBack(index, index + 1, ("c",))]


@pytest.mark.parametrize("voters", range(3, 9))
def test_removal_is_rolled_back_only_from_an_odd_number_of_voters(voters: int) -> None:
    _, leader = settled(*"abcdefgh"[:voters])
    change(leader, remove("b"))
    leader.time.now += 1.1
    leader.wake()
    assert leader.raft.config.is_voter("b") is (voters in (3, 5, 7))


@pytest.mark.parametrize("ids", ["abc", "abcd"])
def test_adding_a_non_voter_is_not_rolled_back(ids: str) -> None:
    _, leader = settled(*ids)
    change(leader, listen("e"))
    leader.time.now += 1.1
    leader.wake()
    assert (leader.raft.role, leader.raft.config.learners) == (FOLLOWER, ("e",))


def test_leaving_joint_configuration_is_not_rolled_back() -> None:
    _, leader = settled(*"abcde")
    index = change(leader, remove("d"), remove("e"))
    leader.receive(*(AppendReply(1, id, "a", ok=True, index=index) for id in "bc"))
    leader.time.now += 1.1
    leader.wake()
    assert (leader.raft.role, leader.raft.config) == (FOLLOWER, THREE)


def test_leader_with_stalled_disk_replicates_rollback_before_stepping_down() -> None:
    cluster, leader = settled("a", "b", "c")
    leader.slow_disk = True
    index = change(leader, remove("b"))
    assert beats(cluster, leader) == (False, THREE.voters, ())
    assert RolledBack(index, index + 1, ("a",)) in leader.events
    assert cluster.raft("c").config == THREE


def test_leader_without_quorum_rejects_change() -> None:
    cluster, leader = settled("a", "b", "c", settings=Settings(check_quorum=False))
    cluster.down = {"b", "c"}
    beats(cluster, leader)
    assert rejection(leader, remove("b")) == NO_REPLY_YET


def test_wiped_voter_does_not_count_toward_rollback_quorum() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down = {"b", "c"}
    index = change(leader, listen("b"))
    for _ in range(15):
        leader.time_out()
        leader.receive(AppendReply(1, "b", "a", ok=True, index=index, round=leader.raft.round, incarnation=7))
    assert beats(cluster, leader) == (False, THREE.voters, ())


def test_rollback_is_sent_only_to_followers_with_an_open_window() -> None:
    _, leader = settled("a", "b", "c", settings=Settings(max_inflight_appends=1))
    index = change(leader, remove("b"))
    leader.receive(AppendReply(1, "b", "a", ok=True, index=index))
    leader.take()
    leader.time.now += 1.1
    leader.wake()
    assert [(sent.dst, sent.entries) for sent in leader.took(Append)] == [("b", [Entry(1, CONFIG, THREE)])]


def test_rollback_requires_commit_in_current_term() -> None:
    """The change may already be committed, followed by a change whose majority doesn't overlap the old one."""
    cluster, leader = settled("a", "b", "c")
    change(leader, listen("b"))
    leader.restart()
    leader.time.now += 1.0
    leader.time_out()
    leader.receive(VoteReply(2, "c", "a", granted=True, pre=True), VoteReply(2, "c", "a", granted=True))
    assert (leader.raft.role, leader.raft.ready) == (LEADER, False)
    cluster.down = {"c"}
    assert beats(cluster, leader) == (False, ("a", "c"), ())


# Joint consensus (dissertation 4.3): elections and commits in a joint configuration.

JOINT = enter_joint(THREE, [remove("b"), remove("c"), add("d"), add("e")])  # (a d e) and (a b c)


def in_joint(settings: Settings = PLAIN) -> Host:
    return Host("a", [*log_of(THREE), Entry(1, CONFIG, JOINT)], hard=HardState(1), settings=settings)


@pytest.mark.parametrize(
    ("voters", "role"), [("de", CANDIDATE), ("bc", CANDIDATE), ("b", CANDIDATE), ("bd", LEADER), ("ce", LEADER)]
)
def test_joint_election_requires_both_majorities(voters: str, role: str) -> None:
    """If one half were enough, the old and the new voters could each elect a leader in the same term."""
    host = in_joint()
    host.time_out()
    assert sorted(vote.dst for vote in host.took(Vote)) == ["b", "c", "d", "e"]
    for voter in voters:
        host.receive(VoteReply(2, voter, "a", granted=True))
    assert host.raft.role == role


@pytest.mark.parametrize(("holders", "commit"), [("de", 0), ("bc", 0), ("bd", 3), ("ce", 3)])
def test_joint_commit_requires_both_majorities(holders: str, commit: int) -> None:
    host = in_joint()
    host.time_out()
    for voter in "bd":
        host.receive(VoteReply(2, voter, "a", granted=True))
    for holder in holders:
        host.receive(AppendReply(2, holder, "a", ok=True, index=3))
    assert host.raft.commit == commit


def test_change_is_rejected_during_joint_consensus() -> None:
    host = in_joint()
    host.time_out()
    for voter in "bd":
        host.receive(VoteReply(2, voter, "a", granted=True))
    assert rejection(host, listen("f")) == CHANGE_IN_FLIGHT
    host.receive(AppendReply(2, "d", "a", ok=True, index=3), AppendReply(2, "b", "a", ok=True, index=3))
    assert (host.raft.commit, host.raft.config.joint) == (3, False)  # left as soon as it was committed
    assert rejection(host, listen("f")) == CHANGE_IN_FLIGHT
    host.receive(AppendReply(2, "d", "a", ok=True, index=4))
    assert rejection(host, add("a")) != CHANGE_IN_FLIGHT


def test_joint_configuration_without_auto_leave_stays_in_effect() -> None:
    joint = enter_joint(THREE, [remove("c")], auto_leave=False)
    _, leader = settled("a", "b", "c", config=joint)
    assert (leader.raft.config, leader.raft.ready, leader.raft.open_to_change) == (joint, True, False)
    assert rejection(leader, listen("d")) == CHANGE_IN_FLIGHT


# wiped voters


def heartbeat(leader: Host, **incarnations: int) -> None:
    """Run a round 0.15 s from now, in which these incarnations acknowledge the whole log."""
    leader.time.now += 0.15
    leader.wake()
    index, round = leader.raft.log.last_index, leader.raft.round
    for id, incarnation in incarnations.items():
        leader.receive(AppendReply(1, id, "a", ok=True, index=index, round=round, incarnation=incarnation))


def test_new_incarnation_resets_progress() -> None:
    _, leader = settled("a", "b", "c")
    leader.propose(b"x")
    leader.receive(AppendReply(1, "c", "a", ok=False, index=0, incarnation=7))
    progress = leader.raft.progress["c"]
    assert (progress.match, progress.next, progress.lost_disk) == (0, 4, True)
