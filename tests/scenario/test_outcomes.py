"""Ordinary Python does the right thing with the results of requests and faults."""

import pytest

from raftsim.scenario import Cluster, Outcome, RequestFailed


@pytest.fixture
def cluster():
    cluster = Cluster.simulated()
    cluster.wait_for_leader()
    return cluster


@pytest.mark.parametrize("fault", ["kill", "crash", "stop", "wipe", "pause", "isolate"])
def test_fault_returns_its_server(cluster, fault):
    leader = cluster.leader
    assert getattr(cluster, fault)("leader") == leader


def test_faults_with_parameters_and_repairs_return_their_servers(cluster):
    assert cluster.disk({"node": "n1", "slow": 2}) == cluster.clock({"node": "n1", "rate": 2}) == "n1"
    assert cluster.pause("n2") == cluster.resume("n2") == "n2"
    assert isinstance(cluster.isolate("minority"), tuple)
    assert cluster.kill("all") == cluster.restart("all") == ("n1", "n2", "n3")
    assert cluster.heal() is None


def test_several_servers_can_be_passed_on():
    with Cluster.launch(nodes=5) as cluster:
        cluster.wait_for_leader()
        old = cluster.isolate(["leader", "follower"])
        assert cluster.wait_for_leader(other_than=old) not in old
        cluster.run("1s")


def test_unwrap_returns_the_result(cluster):
    assert cluster.write("a", "b").unwrap()["variable"]["Items"] == {"value": "b"}
    assert cluster.add_peer().unwrap() == "n4"


@pytest.mark.parametrize(("fault", "kind"), [("kill", "refused"), ("pause", "unknown")])
def test_failed_request_does_not_pass_silently(cluster, fault, kind):
    getattr(cluster, fault)("all")
    via = {"via": "n1"} if fault == "pause" else {}
    for outcome in (cluster.write("a", "b"), cluster.remove_peer("n1", **via)):
        assert not outcome.ok
        with pytest.raises(RequestFailed, match=f"^{kind}: ") as raised:
            outcome.unwrap()
        assert raised.value.kind == kind
        assert not outcome


def test_successful_outcome_is_true(cluster):
    assert cluster.write("a", "b")
    assert cluster.add_peer()


def test_outcome_compares_and_prints_as_its_public_class(cluster):
    cluster.kill("all")
    outcome, expected = cluster.write("a", "b"), Outcome("refused", reason="no servers are running")
    assert isinstance(outcome, Outcome)
    assert outcome == expected == outcome != Outcome("refused")
    assert repr(outcome) == repr(expected)


def test_conflict_is_not_ok(cluster):
    index = cluster.write("a", "first", cas=0).unwrap()["index"]
    outcome = cluster.write("a", "second", cas=0)
    assert (outcome.kind, outcome.ok, outcome.conflict, outcome.value["index"]) == ("ok", False, True, index)
    assert not outcome
    with pytest.raises(RequestFailed, match="conflict"):
        outcome.unwrap()
    assert cluster.write("a", "third", cas=index).ok
    cluster.verify()
