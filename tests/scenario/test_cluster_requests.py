"""Requests and membership changes through `Cluster`, and how `verify` checks them."""

import pytest

from raftsim.cli.main import main
from raftsim.scenario import BadScenario, Cluster, Ended, TargetError
from raftsim.scenario.model.variable_requests import ReadVariable, WriteVariable
from tests.machine.tickets import Tickets


def cluster_with_leader(seed=1, **head):
    cluster = Cluster.simulated(seed, **head)
    cluster.until({"converged": True})
    return cluster


@pytest.mark.parametrize(
    "on",
    [
        "simulated",
        pytest.param("live", marks=pytest.mark.live),
        pytest.param("nomad", marks=pytest.mark.products),
        pytest.param("etcd", marks=pytest.mark.products),
    ],
)
def test_failover_and_peer_removal(on):
    with Cluster.launch(on, slack=6.0) as cluster:
        cluster.until({"converged": True, "voters": 3})
        assert cluster.write("color", "blue").kind == "ok"
        old = cluster.wait_for_leader()
        index = cluster.commit_index()
        cluster.crash(old)
        assert cluster.wait_for_leader(other_than=old) != old
        removal = cluster.remove_peer(old)
        assert (removal.kind, removal.server) == ("ok", old), removal
        assert set(cluster.configuration().voters) == set(cluster.names) - {old}
        assert cluster.commit_index() > index
        assert cluster.value("color") == "blue"
        cluster.verify()


@pytest.mark.parametrize("on", ["simulated", pytest.param("live", marks=pytest.mark.live)])
def test_add_and_promote(on):
    with Cluster.launch(on, slack=6.0, cluster={"nodes": 1}) as cluster:
        added = cluster.add_peer()
        assert (added.kind, added.server) == ("ok", "n2"), added
        assert cluster.configuration().non_voters == ("n2",)
        assert cluster.promote_peer("n2").kind == "ok"
        assert cluster.configuration().voters == ("n1", "n2")


def test_unknown_product_is_rejected():
    with pytest.raises(TargetError, match="got 'zookeeper'"), Cluster.launch("zookeeper"):
        pass


def test_removal_without_a_leader_is_refused():
    cluster = cluster_with_leader()
    cluster.crash("all")
    assert cluster.remove_peer("n2", within=1).kind == "refused"
    with pytest.raises(TargetError):
        cluster.commit_index()
    cluster.repair()
    assert cluster.configuration().members == ("n1", "n2", "n3")


def test_removal_that_times_out_is_unknown():
    cluster = cluster_with_leader()
    removal = cluster.remove_peer("follower", within="100us")
    assert removal.kind == "unknown"
    assert removal.server in cluster.configuration().voters
    cluster.until({"voters": 2})


@pytest.mark.parametrize("seed", range(5))
def test_requests_go_only_to_members(seed):
    cluster = cluster_with_leader(seed)
    cluster.remove("follower")
    cluster.join({"count": 2, "member": False})
    cluster.run(2)
    cluster.put(5)
    for value in "abc":
        assert cluster.write("x", value).kind == "ok"
        assert cluster.value("x") == value
    cluster.verify()


WRITES = {
    "write": lambda cluster: cluster.write("x", "new"),
    "put": lambda cluster: cluster.put("x=new"),
    "attempt": lambda cluster: cluster.attempt({"write": {"x": "new"}}),
    "operator": lambda cluster: cluster.operator({"put": "/v1/var/x", "send": {"Items": {"value": "new"}}}, status=200),
}


@pytest.mark.parametrize("write", WRITES.values(), ids=WRITES)
@pytest.mark.parametrize("read", [Cluster.value, Cluster.get])
def test_verify_finds_a_stale_read(write, read, monkeypatch):
    cluster = cluster_with_leader()
    cluster.write("x", "old")
    cluster.write("copy", "old")
    cluster.verify()
    write(cluster)
    target = cluster._context.target
    submit = target.submit
    with monkeypatch.context() as patch:
        patch.setattr(target, "submit", lambda name, _: submit(name, ReadVariable("copy")))
        read(cluster, "x")
    with pytest.raises(Ended) as ended:
        cluster.verify()
    assert ended.value.failed_check == "linearizability"


def test_verify_finds_a_lost_write(monkeypatch):
    cluster = cluster_with_leader()
    target = cluster._context.target
    submit = target.submit
    with monkeypatch.context() as patch:
        patch.setattr(target, "submit", lambda name, _: submit(name, WriteVariable("elsewhere", "1")))
        assert cluster.write("x", "1").kind == "ok"
    with pytest.raises(Ended, match="x = 1 was lost"):
        cluster.verify()


@pytest.mark.parametrize("head", [{}, {"machine": Tickets}])
def test_verify_needs_an_acknowledged_write(head):
    with pytest.raises(Ended, match="nothing to verify"):
        cluster_with_leader(**head).verify()


def test_verify_accepts_clients_and_a_restore():
    cluster = cluster_with_leader(clients=[{"name": "app", "count": 2}])
    cluster.write("x", "saved")
    cluster.save("backup")
    cluster.write("x", "discarded")
    cluster.run(1)
    cluster.restore("backup")
    assert cluster.value("x") == "saved"
    cluster.verify()


@pytest.mark.parametrize(
    "request_",
    [
        {},
        {"add": 1, "remove": "n1"},
        {"remove": "n9"},
        {"write": {"a": "1", "b": "2"}},
        {"command": {"hex": "xyz"}},
        {"query": "get"},
        {"query": {"hex": "c1"}},
        {"query": [2**70]},
    ],
)
def test_invalid_attempts_are_rejected(request_):
    with pytest.raises(BadScenario):
        Cluster.simulated().attempt(request_)


@pytest.mark.parametrize("selector", ["minority", "majority"])
def test_random_group_matches_nothing_while_every_server_is_down(selector):
    cluster = cluster_with_leader()
    cluster.crash("all")
    with pytest.raises(Ended, match="doesn't match any server"):
        cluster.pick(selector, as_="group")


def test_unknown_write_may_take_effect_after_a_later_step():
    cluster = cluster_with_leader()
    cluster.pause("follower", as_="slow")
    cluster.put("x=1", via="slow", acked=0, within="50ms")
    cluster.put("x=2", via="leader")
    cluster.resume("slow")
    cluster.run(1)
    assert cluster.value("x") == "1"
    cluster.check({"acked": "present"})
    cluster.verify()


def test_put_on_a_locked_variable_is_not_acknowledged():
    cluster = cluster_with_leader()
    cluster.operator({"put": "/v1/var/a?lock-acquire", "send": {"Items": {"value": "1"}, "Lock": {"TTL": "15s"}}})
    cluster.put("a=2", acked=0)
    cluster.verify()


def test_plan_rejects_a_step_that_may_fail(capsys):
    assert main(["plan", "leader-crash", "-do=attempt {remove: [n1, n2, n3]}"]) == 2
    assert "can't contain 'attempt'" in capsys.readouterr().err


def test_verify_is_still_a_valid_name():
    assert main(["run", "-seed=1", "-do=until converged; pick follower as verify; reboot verify"]) == 0


@pytest.mark.parametrize("seed", range(6))
def test_verify_retries_a_read_whose_server_is_removed(seed):
    cluster = cluster_with_leader(seed, cluster={"nodes": 2})
    cluster.write("x", "1")
    cluster.attempt({"demote": "follower"})
    cluster.attempt({"remove": "follower"}, wait=False)
    cluster.verify()


def test_repair_waits_for_a_pending_membership_change():
    cluster = cluster_with_leader()
    cluster.attempt({"remove": "follower"}, wait=False)
    cluster.repair()
    assert len(cluster.configuration().voters) == 2


@pytest.mark.parametrize("seed", range(3))
def test_via_chooses_a_side_of_a_partition(seed):
    cluster = cluster_with_leader(seed, cluster={"nodes": 5})
    old = cluster.wait_for_leader()
    follower, *majority = (name for name in cluster.names if name != old)
    cluster.partition([[old, follower], majority])
    new = cluster.wait_for_leader(other_than=old)
    assert cluster.write("color", "blue", via=new).kind == "ok"
    assert cluster.value("color", via=new) == "blue"
    assert cluster.write("size", "3", via=old).kind != "ok"
    assert cluster.remove_peer(new, via=follower, within=1).kind != "ok"
    assert cluster.promote_peer(new, via=old, within=1).kind != "ok"
    assert cluster.add_peer(via=old, within=1).kind != "ok"
    with pytest.raises(TimeoutError):
        cluster.value("color", within=1, via=old)
    assert cluster.remove_peer(old, via=new).kind == "ok"


def test_via_is_saved_in_the_scenario(tmp_path):
    cluster = cluster_with_leader()
    cluster.command(b"invalid", via="follower")
    cluster.query(("invalid",), via="follower")
    cluster.remove_peer("leader", via="follower")
    path = tmp_path / "saved.yaml"
    cluster.save_scenario(path)
    assert path.read_text().count("via: follower") == 3


def test_error_without_a_file_has_no_position():
    with pytest.raises(BadScenario, match=r"^unknown server 'n9'"):
        Cluster.simulated().remove_peer("n9")
