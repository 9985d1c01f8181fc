"""Tests for adding and removing members (dissertation chapter 4).

New members are non-voters until they catch up, and removed members are notified of their removal.
"""

import pytest

from raftsim.raft.config import Config, enter_joint, leave_joint, of, simple
from raftsim.raft.errors import CHANGE_IN_FLIGHT, LAGGING, NO_REPLY_YET
from raftsim.raft.log import CONFIG, Entry, HardState
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host, log_of, terms_of
from tests.raft.members import add, change, listen, rejected, rejection, remove, settled

THREE = of("a", "b", "c")
FOUR = simple(THREE, [listen("d")])
SETTINGS = Settings()


def joined(**blocked: bool) -> tuple[Cluster, Host]:
    """Set up a cluster that has just added the non-voter `d`, which hasn't replied yet."""
    cluster, leader = settled("a", "b", "c", "d", config=THREE)
    if blocked:
        cluster.down.add("d")
    change(leader, listen("d"))
    return cluster, leader


def beats(cluster: Cluster, seconds: float) -> None:
    end = cluster.time.now + seconds
    while cluster.time.now < end:
        cluster.beat("a")


# catching up


def test_non_member_cannot_be_promoted() -> None:
    _, leader = settled("a", "b", "c")
    refusal = rejected(leader, add("d"))
    assert refusal.reason == LAGGING
    assert "non-voter" in refusal.detail


def test_non_voter_that_has_caught_up_can_be_promoted() -> None:
    cluster, leader = joined()
    cluster.run()
    index = change(leader, add("d"))
    assert (leader.raft.config.voters, leader.raft.config.learners) == (("a", "b", "c", "d"), ())
    cluster.run()
    assert leader.raft.commit == index
    cluster.down.add("a")
    cluster.elect("d")


def test_non_voter_that_never_replied_cannot_be_promoted() -> None:
    cluster, leader = joined(blocked=True)
    cluster.run()
    refusal = rejected(leader, add("d"))
    assert refusal.reason == LAGGING
    assert "3 entries" in refusal.detail


def test_non_voter_that_never_responded_has_no_last_contact() -> None:
    cluster, leader = joined()
    cluster.down.add("d")
    cluster.run()
    assert rejected(leader, add("d")).detail.endswith("hasn't responded to this leader")


def test_non_voter_that_stops_responding_cannot_be_promoted() -> None:
    """A voter that is down increases the quorum size, which may leave the cluster unable to commit."""
    cluster, leader = joined()
    cluster.run()
    cluster.down.add("d")
    beats(cluster, 1.5 * SETTINGS.election_timeout_max_s)
    refusal = rejected(leader, add("d"))
    assert refusal.reason == LAGGING
    assert "last contact was 1." in refusal.detail
    cluster.down.clear()
    beats(cluster, 3 * SETTINGS.heartbeat_interval_s)
    change(leader, add("d"))


@pytest.mark.parametrize(("count", "lag"), [(0, "0 entries"), (1, "1 entry"), (5, "5 entries")])
def test_rejected_promotion_reports_lag(count: int, lag: str) -> None:
    cluster, leader = joined()
    cluster.run()
    leader.propose(*[b"x"] * count)
    leader.time.now += 3
    detail = rejected(leader, add("d")).detail
    assert f" {lag} " in detail
    assert " 3.000 s" in detail


def test_delayed_replies_do_not_count_as_catching_up() -> None:
    """Two delayed replies that arrive together must not be treated as a short catch-up round."""
    cluster, leader = joined()
    cluster.run()
    cluster.down.add("d")
    old = leader.raft.round
    beats(cluster, 1.5 * SETTINGS.election_timeout_max_s)
    for _ in range(3):
        leader.receive(AppendReply(1, "d", "a", ok=True, index=leader.raft.progress["d"].match, round=old))
    assert leader.raft.progress["d"].catch_up.last_was_short
    assert rejection(leader, add("d")) == LAGGING


def test_server_that_returns_far_behind_cannot_be_promoted_on_its_first_reply() -> None:
    """A server that caught up before going down may now be far behind, so its first reply must not be enough."""
    cluster, leader = joined()
    cluster.run()
    cluster.blocked = {("a", "d")}
    end = cluster.time.now + SETTINGS.election_timeout_max_s
    while cluster.time.now < end:
        leader.propose(b"x")
        cluster.beat("a")
    cluster.blocked.clear()
    leader.time_out()
    cluster.collect()
    cluster.deliver(lambda message: message.dst == "d")
    cluster.collect()
    cluster.deliver(lambda message: message.src == "d")  # rejects the Append, but is heard
    assert leader.raft.progress["d"].contact == cluster.time.now
    assert rejection(leader, add("d")) == LAGGING
    cluster.run()
    beats(cluster, 3 * SETTINGS.heartbeat_interval_s)
    change(leader, add("d"))


ROUNDS = [  # the duration of each catch-up round, in election timeouts -> whether the server may become a voter
    ([0.9], True),
    ([1.1], False),
    ([1.1, 0.9], True),
    ([0.9, 1.1], False),
    ([5.0, 3.0, 2.0, 1.1], False),
    ([5.0, 3.0, 2.0, 1.1, 0.9], True),
]


@pytest.mark.parametrize(("rounds", "given"), ROUNDS)
def test_promotion_is_allowed_after_a_short_round(rounds: list[float], given: bool) -> None:
    """A round replicates the entries that were in the log when it started.

    If it took less than an election timeout, the remaining entries won't take any longer.
    """
    cluster, leader = joined(blocked=True)
    cluster.run()
    for number, length in enumerate(rounds):
        goal = leader.raft.log.last_index
        leader.propose(b"%d" % number)  # the log grows: these entries belong to the next round
        cluster.run()
        began = cluster.time.now
        while cluster.time.now < began + length * SETTINGS.election_timeout_min_s - SETTINGS.heartbeat_interval_s:
            cluster.beat("a")
            leader.receive(reply(leader, leader.raft.progress["d"].match))  # it replies without progress
        cluster.time.now = began + length * SETTINGS.election_timeout_min_s
        leader.receive(reply(leader, goal))
    if given:
        change(leader, add("d"))
    else:
        assert rejection(leader, add("d")) == LAGGING


def reply(leader: Host, index: int) -> AppendReply:
    return AppendReply(1, "d", "a", ok=True, index=index, round=leader.raft.round)


def test_new_leader_reassesses_who_has_caught_up() -> None:
    cluster, _ = joined()
    cluster.run()
    cluster.beat("a")
    cluster.down = {"a", "d"}
    leader = cluster.elect("b")
    assert rejection(leader, add("d")) == LAGGING
    cluster.down = {"a"}
    cluster.beat("b")
    change(leader, add("d"))


def test_one_lagging_server_blocks_the_whole_change() -> None:
    cluster, leader = settled("a", "b", "c", "d", "e", config=simple(FOUR, [listen("e")]))
    cluster.down.add("e")
    beats(cluster, 1.5 * SETTINGS.election_timeout_max_s)
    refusal = rejected(leader, add("d"), add("e"), remove("b"))
    assert (refusal.reason, refusal.detail[0]) == (LAGGING, "e")


def test_existing_voter_does_not_need_to_catch_up() -> None:
    """A change can include a voter that is down, and that voter keeps its vote."""
    cluster, leader = settled("a", "b", "c", "d")
    cluster.down.add("c")
    beats(cluster, 1.5 * SETTINGS.election_timeout_max_s)
    change(leader, add("c"), listen("b"))
    assert leader.raft.config.voters == ("a", "c", "d")


def test_leader_does_not_give_up_its_quorum_for_an_unresponsive_server() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("c")
    beats(cluster, 1.5 * SETTINGS.election_timeout_max_s)
    refusal = rejected(leader, remove("b"))
    assert refusal.reason == NO_REPLY_YET
    assert "from c" in refusal.detail
    change(leader, remove("c"))
    assert leader.raft.config.voters == ("a", "b")


# leaving


def test_leader_does_not_step_down_until_its_removal_is_committed() -> None:
    _, leader = settled("a", "b", "c")
    leader.raft.propose(b"x")
    index = change(leader, remove("a"))
    for id in "bc":
        leader.receive(AppendReply(1, id, "a", ok=True, index=index - 1))
    assert (leader.raft.commit, leader.raft.role) == (index - 1, LEADER)


def test_demoted_voter_keeps_receiving_the_log() -> None:
    cluster, leader = settled("a", "b", "c")
    index = change(leader, listen("c"))
    assert (leader.raft.config.voters, leader.raft.config.learners) == (("a", "b"), ("c",))
    cluster.run()
    leader.propose(b"x")
    cluster.run()
    cluster.beat("a")
    assert (leader.raft.commit, cluster["c"].state, cluster.raft("c").config_index) == (index + 1, [b"x"], index)
    for _ in range(3):
        cluster["c"].time_out()
    assert cluster.raft("c").role == FOLLOWER


@pytest.mark.parametrize("id", ["c", "d"])
def test_removed_server_is_notified_and_then_dropped(id: str) -> None:
    cluster, leader = settled("a", "b", "c", "d", config=FOUR)
    index = change(leader, remove(id))
    assert id in leader.raft.progress
    cluster.run()
    assert id not in leader.raft.progress
    assert (cluster.raft(id).commit, id in cluster.raft(id).config.members()) == (index, False)
    leader.propose(b"x")
    cluster.run()
    assert cluster.raft(id).log.last_index == index


def test_demoted_leader_steps_down_and_keeps_receiving_the_log() -> None:
    cluster, leader = settled("a", "b", "c")
    index = change(leader, listen("a"))
    assert leader.raft.role == LEADER
    cluster.run()
    assert (leader.raft.role, leader.raft.leader) == (FOLLOWER, "c")
    assert leader.raft.commit >= index
    cluster["c"].propose(b"x")
    cluster.run()
    cluster.beat("c")
    assert leader.state == [b"x"]


# 4.3: a change of several voters uses a joint configuration, which the leader leaves automatically.


def replacing() -> tuple[Cluster, Host, int]:
    """Set up a cluster that is replacing b and c with d and e. Leader `a` has the joint configuration in its log."""
    cluster, leader = settled("a", "b", "c", "d", "e", config=simple(FOUR, [listen("e")]))
    index = change(leader, remove("b"), remove("c"), add("d"), add("e"))
    return cluster, leader, index


def test_several_servers_are_replaced_together_and_the_joint_configuration_ends_automatically() -> None:
    cluster, leader, index = replacing()
    joint = leader.raft.config
    assert (joint.voters, joint.outgoing, joint.auto_leave) == (tuple("ade"), tuple("abc"), True)
    cluster.run()
    cluster.beat("a")
    for id in "ade":
        assert (cluster.raft(id).config, cluster.raft(id).config_index) == (leave_joint(joint), index + 1)
        assert cluster.raft(id).commit == index + 1
    for id in "bc":
        assert id not in leader.raft.config.members()
    assert leader.raft.open_to_change


SIZES = [  # of a b c with the non-voter d: changes -> whether it takes a joint configuration
    ([remove("b")], False),
    ([add("d")], False),
    ([listen("b")], False),
    ([listen("e")], False),
    ([listen("e"), remove("d")], False),
    ([listen("e"), remove("b")], False),
    ([add("d"), remove("b")], True),
    ([remove("b"), remove("c")], True),
    ([listen("b"), add("d")], True),
    ([remove("b"), remove("c"), remove("d")], True),
]


@pytest.mark.parametrize(("changes", "joint"), SIZES)
def test_change_of_more_than_one_voter_is_joint(changes: list[object], joint: bool) -> None:
    cluster, leader = settled("a", "b", "c", "d", config=FOUR)
    cluster.beat("a")
    change(leader, *changes)  # type: ignore[arg-type]
    assert leader.raft.config.joint is joint
    cluster.run()
    assert (leader.raft.config.joint, leader.raft.open_to_change) == (False, True)


HALVES = [  # the servers that hold the joint configuration besides `a` -> whether it is committed
    ("", False),
    ("d", False),
    ("de", False),
    ("bc", False),
    ("b", False),
    ("bd", True),
    ("ce", True),
]


@pytest.mark.parametrize(("holders", "committed"), HALVES)
def test_a_joint_configuration_is_committed_by_both_halves(holders: str, committed: bool) -> None:
    """If the new half could commit it alone, the old half could elect a leader that has never seen it."""
    _, leader, index = replacing()
    for id in holders:
        leader.receive(AppendReply(1, id, "a", ok=True, index=index))
    assert (leader.raft.commit >= index) is committed
    assert leader.raft.config.joint is not committed


def test_new_half_alone_commits_leaving_the_joint_configuration() -> None:
    _, leader, index = replacing()
    for id in "bd":
        leader.receive(AppendReply(1, id, "a", ok=True, index=index))
    assert rejection(leader, listen("f")) == CHANGE_IN_FLIGHT
    for id in "bc":
        leader.receive(AppendReply(1, id, "a", ok=True, index=index + 1))
    assert leader.raft.commit == index
    leader.receive(AppendReply(1, "e", "a", ok=True, index=index + 1))
    assert (leader.raft.commit, leader.raft.open_to_change) == (index + 1, True)


def test_demoted_outgoing_voters_end_up_as_learners() -> None:
    cluster, leader = settled("a", "b", "c", "d", config=FOUR)
    change(leader, listen("b"), add("d"))
    assert (leader.raft.config.learners, leader.raft.config.learners_next) == ((), ("b",))
    cluster.run()
    assert (leader.raft.config.voters, leader.raft.config.learners) == (("a", "c", "d"), ("b",))


def test_replaced_leader_steps_down_once_the_change_is_committed() -> None:
    _, leader = settled("a", "b", "c", "d", "e", config=simple(FOUR, [listen("e")]))
    index = change(leader, remove("a"), remove("b"), add("d"), add("e"))
    for id in "bd":
        leader.receive(AppendReply(1, id, "a", ok=True, index=index))
    assert (leader.raft.commit, leader.raft.role) == (index - 1, LEADER)  # d alone is no majority of c, d and e
    leader.receive(AppendReply(1, "c", "a", ok=True, index=index))
    assert (leader.raft.commit, leader.raft.role, leader.raft.config.voters) == (index, LEADER, tuple("cde"))
    leader.receive(AppendReply(1, "c", "a", ok=True, index=index + 1))
    assert leader.raft.commit == index  # it does not count itself
    leader.take()
    leader.receive(AppendReply(1, "e", "a", ok=True, index=index + 1))
    assert (leader.raft.commit, leader.raft.role) == (index + 1, FOLLOWER)
    assert {message.dst for message in leader.took(Append) if message.commit == index + 1} == set("bcde")


def test_cluster_elects_a_new_leader_after_the_leader_is_replaced() -> None:
    cluster, leader = settled("a", "b", "c", "d", "e", config=simple(FOUR, [listen("e")]))
    change(leader, remove("a"), remove("b"), add("d"), add("e"))
    cluster.run()
    assert leader.raft.role == FOLLOWER
    cluster.down = {"a", "b"}
    assert cluster.elect("d").raft.config.voters == tuple("cde")


# interrupted


def test_new_leader_finishes_an_incomplete_change() -> None:
    """The old leader crashed after committing the joint configuration, so the new leader must leave it."""
    cluster, leader, index = replacing()
    cluster.deliver()
    cluster.deliver()
    assert (leader.raft.commit, leader.raft.config.joint) == (index, False)
    cluster.net.clear()
    leader.take()
    cluster.down.add("a")
    new = cluster.elect("d")
    assert (new.raft.config.joint, new.raft.config_index) == (False, index + 2)
    assert (new.raft.commit, new.raft.open_to_change) == (index + 2, True)


@pytest.mark.parametrize("voter", ["b", "d"])
def test_change_resumes_after_a_restart(voter: str) -> None:
    cluster, _, index = replacing()
    cluster.deliver()
    for id in "abcde":
        cluster[id].restart()
        assert (cluster.raft(id).config.joint, cluster.raft(id).config_index) == (True, index)
    cluster.net.clear()
    cluster.time.now += SETTINGS.election_timeout_max_s
    cluster[voter].time_out()
    cluster.run()
    cluster[voter].wake()
    cluster.run()
    for id in "ade":
        raft = cluster.raft(id)
        assert (raft.config.voters, raft.config.joint, raft.config_index) == (tuple("ade"), False, index + 2)
        assert raft.commit >= raft.config_index
        assert raft.term == (2 if voter == "d" else 3)  # b hands over
    assert cluster.raft(voter).role == (LEADER if voter == "d" else FOLLOWER)  # b has left


def test_truncated_joint_configuration_is_no_longer_in_effect() -> None:
    joint = enter_joint(FOUR, [add("d"), remove("b")])
    left = leave_joint(joint)
    for entries, back, config in (
        ([joint], 1, FOUR),
        ([joint, left], 1, FOUR),
        ([joint, left], 2, joint),
    ):
        log = [*log_of(FOUR), *[Entry(1, CONFIG, each) for each in entries]]
        host = Host("c", log, hard=HardState(1))
        assert host.raft.config == entries[-1]
        host.receive(Append(2, "d", "c", back, 0 if back == 1 else 1, [Entry(2, 0)], 0, 1))
        assert (host.raft.config, terms_of(host.raft)[-1]) == (config, 2)


def test_only_the_leader_leaves_a_joint_configuration() -> None:
    joint = enter_joint(FOUR, [add("d"), remove("b")])
    host = Host("c", log_of(FOUR))
    host.receive(Append(1, "a", "c", 1, 0, [Entry(1, CONFIG, joint)], 2, 1))
    assert (host.raft.commit, host.raft.config, host.raft.log.last_index) == (2, joint, 2)
    assert isinstance(host.raft.log.slice(1, 2)[0].data, Config)
