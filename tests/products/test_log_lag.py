"""Saved output doesn't count a server whose index is far behind, but allows for a busy cluster."""

import json

import pytest

from tests.ops.why.test_diagnosis_simulated import running_cluster
from tests.products.saved import read, summary_of

GOSSIP = "\n".join(f"n{id} 10.0.0.{id}:8301 alive server 1.20.0 2 dc1" for id in (1, 2, 3))


def etcd_item(id, committed, applied):
    status = {"header": {"member_id": id}, "leader": 1, "raftIndex": committed, "raftAppliedIndex": applied}
    return {"Endpoint": f"n{id}:2379", "Status": status}


def etcd_json(indexes):
    return [json.dumps([etcd_item(id, index, index) for id, index in indexes.items()])]


def etcd_unapplied(indexes):
    return [json.dumps([etcd_item(id, indexes[1], index) for id, index in indexes.items()])]


def etcd_separate(indexes):
    return [json.dumps([etcd_item(id, index, index)]) for id, index in indexes.items()]


def etcd_rows(indexes):
    row = "n{0}:2379, {0}, 3.4.23, 20 kB, {1}, false, 2, {2}, {2}, \n"
    return ["".join(row.format(id, json.dumps(id == 1), index) for id, index in indexes.items())]


def etcd_fields(indexes):
    record = (
        '"ClusterID" : 9\n"MemberID" : {0}\n"Version" : "3.4.23"\n"Leader" : 1\n"RaftIndex" : {1}\n'
        '"RaftAppliedIndex" : {1}\n"Errors" : []\n"Endpoint" : "n{0}:2379"\n\n'
    )
    return ["".join(record.format(*pair) for pair in indexes.items())]


def autopilot(indexes):
    common = {"SerfStatus": "alive", "Healthy": True, "Voter": True}
    servers = [{"ID": f"n{id}", "Leader": id == 1, "LastIndex": index, **common} for id, index in indexes.items()]
    return [json.dumps({"Servers": servers})]


def consul_peers(indexes):
    rows = (
        f"n{id} id-{id} 10.0.0.{id}:8300 {'leader' if id == 1 else 'follower'} true 3 {index} -"
        for id, index in indexes.items()
    )
    return ["\n".join(["Node ID Address State Voter RaftProtocol Commit Index Trails Leader By", *rows]), GOSSIP]


def vault_statuses(indexes):
    table = "$ vault status -address=http://n{}:8200\nKey Value\nSealed false\nRaft Applied Index {}\n"
    return [table.format(*pair) for pair in indexes.items()]


def raftsim_status(indexes):
    status = running_cluster(3).status("n1")
    status["commit_index"] = indexes[1]
    for id, follower in enumerate(status["followers"], 2):
        follower["match_index"] = indexes[id]
    return [json.dumps(status)]


def states(texts):
    return [server.up for server in read(*texts).servers]


@pytest.mark.parametrize(
    "render", [etcd_json, etcd_unapplied, etcd_rows, etcd_fields, autopilot, consul_peers, raftsim_status]
)
@pytest.mark.parametrize(
    ("leader", "busy", "stuck"), [(900_000, 899_000, 13), (900_000, 901_000, 890_000), (313, 300, 13)]
)
def test_lag_in_one_output(render, leader, busy, stuck):
    caught_up = None if render is raftsim_status else True
    assert states(render({1: leader, 2: busy, 3: stuck})) == [True, caught_up, False]


def test_saved_raftsim_status_does_not_confirm_the_followers():
    texts = raftsim_status({1: 20, 2: 20, 3: 20})
    assert states(texts) == [True, None, None]
    assert "Run 'raftsim twin' without files." in read(*texts).warnings[0]


@pytest.mark.parametrize("render", [etcd_separate, vault_statuses])
def test_lag_across_outputs(render):
    assert states(render({1: 900_000, 2: 880_000, 3: 13})) == [True, True, False]
    assert states(render({1: 50_000_000, 2: 49_980_000, 3: 49_000_000})) == [True, True, False]


def test_leader_that_does_not_apply_leaves_the_followers_unknown():
    items = [etcd_item(1, 9000, 13), etcd_item(2, 9000, 9000), etcd_item(3, 9000, 9000)]
    assert states([json.dumps(items)]) == [True, None, None]


def test_unproven_progress_is_an_assumption():
    assert "has no index for them: n1, n2, n3." in summary_of(GOSSIP)
    assert "n3 keeps up with the leader, although its index trails by 7." in summary_of(
        *consul_peers({1: 20, 2: 20, 3: 13})
    )
