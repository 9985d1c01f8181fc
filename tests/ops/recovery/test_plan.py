"""The decisions of `raftsim cluster recover`."""

from dataclasses import replace

import pytest

from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.stored_logs import StoredLog
from raftsim.ops.recovery.plan import plan_recovery
from raftsim.ops.why.stored_state import with_log
from raftsim.products.observation import LocalProcess
from raftsim.raft.config import Change, enter_joint, of, simple
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.history import History, Recovery

THREE, FIVE = of(*"abc"), of(*"abcde")


def log(name, config=THREE, end=(2, 10), **fields):
    return replace(StoredLog(name, name, 0, History("first"), *end, config, 0, end, None), **fields)


def plan(*logs):
    by_name = {log.name: log for log in logs}
    addresses = {server.id: server.address for server in FIVE.servers}
    stopped = [LocalProcess(id=id, name=id, raft_address=address, running=False) for id, address in addresses.items()]
    return plan_recovery([with_log(process, by_name.get(process.name), "") for process in stopped], logs)


def names(replicas):
    return "".join(replica.name for replica in replicas)


def test_majority_of_disks_only_needs_the_members_started():
    result = plan(log("a"), log("b", end=(1, 3)), log("d", FIVE, end=(1, 2)))
    assert (result.is_forced, names(result.quorum.needed), names(result.quorum.wanted)) == (False, "ab", "abc")


def test_higher_term_beats_a_longer_log():
    result = plan(log("a", FIVE, end=(2, 90)), log("b", FIVE, end=(3, 5)))
    assert (result.is_forced, result.survivor.name, result.lost) == (True, "b", ("c", "d", "e"))


def test_replaced_disk_has_no_vote_but_can_have_the_best_log():
    result = plan(log("a"), log("b", end=(2, 11), incarnation=7))
    assert (result.is_forced, result.survivor.name, result.lost) == (True, "b", ("b", "c"))


def test_uncommitted_configuration_does_not_hide_a_quorum():
    result = plan(log("a", of(*"abde"), end=(2, 11)), log("b"), log("c"))
    assert not result.is_forced
    assert {"b", "c"} <= set(names(result.quorum.needed))


def test_removed_server_does_not_complete_an_outdated_quorum():
    result = plan(log("a", of(*"ab"), end=(2, 11)), log("c"))
    assert (result.is_forced, result.members) == (True, {"a": True, "b": True})


def test_removed_server_is_not_the_survivor_if_a_voter_has_the_same_log():
    assert plan(log("d"), log("c")).survivor.name == "c"


def test_joint_configuration_needs_both_majorities():
    changes = [Change(VOTER, "d", "d"), Change(VOTER, "e", "e"), Change(REMOVE, "b"), Change(LEARNER, "c")]
    joint = enter_joint(THREE, changes)
    assert not plan(*(log(name, joint) for name in "abd")).is_forced
    result = plan(*(log(name, joint) for name in "ade"))
    assert (result.is_forced, result.members) == (True, {"a": True, "c": False, "d": True, "e": True})


def test_returning_server_regains_its_vote_and_external_member_is_reported():
    config = simple(THREE, [Change(LEARNER, "c", returning=True), Change(LEARNER, "x", "x")])
    result = plan(log("a", config))
    assert result.members == dict.fromkeys("abc", True)
    assert [server.id for server in result.external] == ["x"]


def test_servers_of_an_abandoned_history_stay_down():
    result = plan(log("a", end=(1, 2), history=History("second", 1)), log("b"), log("c"))
    assert (result.survivor.name, names(result.quorum.needed), result.outdated) == ("a", "a", ("b", "c"))


def test_first_election_also_needs_the_empty_servers():
    assert names(plan(log("a", end=(0, 1)), log("b", end=(0, 1))).quorum.needed) == "abc"


def test_no_log_is_chosen_without_evidence():
    with pytest.raises(ClusterError, match="nothing to recover"):
        plan()
    with pytest.raises(ClusterError, match="'x' on a and 'y' on b"):
        plan(log("a", history=History("x", 1)), log("b", history=History("y", 1)))


@pytest.mark.parametrize(("old_write", "rivals"), [((2, 9), ()), ((2, 10), ()), ((2, 11), ("b",)), ((3, 4), ("b",))])
def test_earlier_history_is_a_rival_if_it_has_writes_that_the_recovery_lacks(old_write, rivals):
    history = History("second", 1)
    recovery = Recovery(History("first"), history, term=2)
    recovered = log("a", of("a"), end=(3, 12), last_write=(2, 10), history=history, recovery=recovery)
    result = plan(recovered, log("b", end=old_write))
    assert (result.outdated, result.rivals) == (("b",), rivals)
