"""Settings that mean the same on live and simulated servers: ACLs, versions, Raft protocols, and slow snapshots."""

import sys
from unittest.mock import Mock

import pytest

from raftsim.network.faults import Faults
from raftsim.scenario import Cluster, Ended
from raftsim.scenario.language.load import parse
from raftsim.scenario.live.live_disk import LiveDisk
from raftsim.scenario.runner import run_simulated
from raftsim.sim.disk import DiskModel
from tests.docs.pages import REPOSITORY
from tests.replicated import quotas

SECRET = "5d1c4f6e-0b7a-4c35-9a4e-6f2f5c1e8b90"
PEERS = {"get": "/v1/operator/raft/configuration"}
GET_VARIABLE = [sys.executable, "-m", "raftsim", "var", "get", "a"]
WORLDS = [
    pytest.param(Cluster.simulated, id="protocol"),
    pytest.param(lambda **head: Cluster.simulated(tier="agent", **head), id="agent"),
    pytest.param(lambda **head: Cluster.live(slack=6.0, **head), id="live", marks=pytest.mark.live),
]


@pytest.mark.parametrize("start", WORLDS)
def test_only_operator_steps_need_a_token(start):
    with start(cluster={"acl": True}) as cluster:
        cluster.until({"converged": True})
        cluster.operator(PEERS, status=403)
        cluster.operator({"put": "/v1/acl/bootstrap", "send": {"BootstrapSecret": SECRET}})
        cluster.operator({**PEERS, "token": SECRET})
        cluster.operator({"put": "/v1/acl/bootstrap", "reset_file": 99}, status=400, body="specified 99")
        cluster.operator({"put": "/v1/acl/bootstrap"}, status=400, body="already done")
        cluster.put(3)
        cluster.save("backup")
        cluster.remove("follower")
        cluster.expect({"voters": 2, "acked": "present"})


@pytest.mark.live
@pytest.mark.raftsim(nodes=1, cluster={"acl": True})
def test_program_needs_its_own_token(raftsim_cluster):
    assert raftsim_cluster.write("a", "b").ok
    assert "NOMAD_TOKEN" not in {name for name, value in raftsim_cluster.environment().items() if value}
    raftsim_cluster.exec(GET_VARIABLE, exit_code=1, within="1m")
    raftsim_cluster.operator({"put": "/v1/acl/bootstrap", "send": {"BootstrapSecret": SECRET}})
    raftsim_cluster.exec(["env", f"NOMAD_TOKEN={SECRET}", *GET_VARIABLE], within="1m")
    assert raftsim_cluster.value("a") == "b"
    raftsim_cluster.verify()


@pytest.mark.live
@pytest.mark.raftsim(nodes=1, machine=quotas.Extended, previous_machine=quotas.Quotas)
def test_deployed_version_runs_after_a_restart(raftsim_cluster):
    raftsim_cluster.deploy("n1")
    assert "no command named" in raftsim_cluster.call(quotas.Extended.freeze, is_frozen=True).detail
    raftsim_cluster.restart("n1")
    raftsim_cluster.wait_for_leader()
    raftsim_cluster.call(quotas.Extended.freeze, is_frozen=True).unwrap()
    raftsim_cluster.join(1)  # It only catches up if it runs the current version.


def test_lost_token_is_replaced_after_an_extra_election():
    text = (REPOSITORY / "scenarios/lost-management-token.yaml").read_text(encoding="utf-8")
    text = text.replace("steps:\n", "steps:\n  - until: {leader: one}\n  - transfer: follower\n")
    report = run_simulated(parse(text, "a.yaml"), 0, lambda _: None)
    assert report.verdict == "pass", report.reason


def test_reset_file_requires_an_index():
    cluster = Cluster.simulated(cluster={"acl": True})
    cluster.operator({"put": "/v1/acl/bootstrap"}, keep={"secret": "SecretID"})
    with pytest.raises(Ended, match=r"requires an index, but \$\{secret\} isn't one"):
        cluster.operator({"put": "/v1/acl/bootstrap", "reset_file": "${secret}"})


@pytest.mark.parametrize("start", [WORLDS[0], WORLDS[2]])
def test_healthy_leader_is_replaced_without_stickiness(start):
    with start(cluster={"election": ["3s", "4s"], "heartbeat": "1s"}, settings={"stickiness": False}) as cluster:
        cluster.until({"converged": True})
        leader = cluster.leader
        cluster.clock({"node": "follower", "jump": "1m"})
        assert cluster.wait_for_leader(other_than=leader) != leader


@pytest.mark.live
def test_server_joins_with_another_raft_protocol():
    with Cluster.live(slack=6.0, nodes=1) as cluster:
        cluster.join({"count": 1, "raft_protocol": 3})
        cluster.operator(PEERS, body={"Servers": [{"RaftProtocol": 2}, {"RaftProtocol": 3}]})
        assert cluster.raft_id("n2") != cluster.rpc_address("n2")


@pytest.mark.parametrize(("path", "delays"), [("/data/raft/snapshots", [2.0]), ("/data/raft/wal", [])])
async def test_save_only_delays_snapshots(monkeypatch, path, delays):
    settings, slept, faults = {}, [], Faults()
    node, state = Mock(), Mock()
    state.desired = {node.plan.name: Mock(disk=settings)}
    LiveDisk(node, state, DiskModel(save_min_s=2.0, save_max_s=2.0)).reset()
    faults.change({"disk": settings})
    monkeypatch.setattr(faults.disk._changed, "wait_for", lambda _, timeout: slept.append(timeout))
    faults.disk.wrap(Mock(path=path)).rename("unfinished", "finished")
    assert slept == delays
