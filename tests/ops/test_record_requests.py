"""`raftsim record`: every request that changes a cluster is either reproduced or named."""

import json
import time
import uuid
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.http.endpoints.nomad_stubs import absent_routes
from raftsim.http.logged_changes import MAX_DETAILS_BYTES, RULES, Change
from raftsim.http.routes import ROUTES
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.history import HistoryEvent
from raftsim.ops.record_cluster import ScenarioFromLog
from raftsim.scenario.language.yaml_output import read, write
from tests.ops.test_record_cluster import PLAN, STARTUP
from tests.polling import wait_until

WORKLOAD = {"/v1/var/"}
CHANGE_NOTHING = {
    "/v1/agent/monitor",
    "/v1/agent/servers",
    "/v1/operator/autopilot/health",
    "/v1/operator/license",
    "/v1/system/gc",
    "/v1/system/reconcile/summaries",
    *(path for path, _ in absent_routes()),
}


def test_every_route_that_accepts_writes_has_a_decision() -> None:
    writable = {path for path, route in ROUTES.items() if route.methods not in ("GET", "GET HEAD")}
    assert writable - WORKLOAD - CHANGE_NOTHING == RULES.keys()


def test_details_are_limited() -> None:
    change = Change("/v1/namespace", "/v1/namespace", json.dumps({"Description": "x" * MAX_DETAILS_BYTES}).encode())
    assert json.loads(change.details(200, {})) == {"too_large": True}


@pytest.mark.parametrize(
    ("status", "details", "reason"),
    [
        (200, {"too_large": True}, "too large"),
        (500, {"unknown": True}, "unknown"),
        (200, {"send": {"Name": "${a}"}}, "${"),
    ],
)
def test_request_without_a_step_is_named(status, details, reason) -> None:
    event = HistoryEvent(2.0, history.REQUEST, "n1", f"PUT path=/v1/namespace status={status}", details=details)
    (line,) = ScenarioFromLog(PLAN, [*STARTUP, event]).left_out
    assert reason in line


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param([("/v1/acl/bootstrap", {"id": str(uuid.UUID(int=i))}) for i in (1, 2)], id="bootstrap reset"),
        pytest.param([("/v1/agent/join?address=127.0.0.1:5004", {}), "index=7 voters=id1,id2,id3,id4"], id="join"),
        pytest.param(["index=7 voters=id1,id2", ("/v1/agent/force-leave?node=n3.global", {})], id="force-leave"),
    ],
)
def test_requests_replay(changes, tmp_path) -> None:
    events = [
        HistoryEvent(2.0 + i, history.MEMBERS, "n1", change)
        if isinstance(change, str)
        else HistoryEvent(2.0 + i, history.REQUEST, "n1", f"PUT path={change[0]} status=200", details=change[1])
        for i, change in enumerate(changes)
    ]
    recorded = ScenarioFromLog(replace(PLAN, spec=ClusterSpec(acl=True)), [*STARTUP, *events])
    assert (recorded.action_count, recorded.left_out) == (2, [])
    (tmp_path / "a.yaml").write_text(write({"name": "a", "cluster": {"acl": True}, "steps": recorded.steps}, ()))
    assert main(["run", str(tmp_path / "a.yaml"), "-seed=1"]) == 0


def request(time_s, path, **details):
    return HistoryEvent(time_s, history.REQUEST, "n1", f"PUT path=/v1/{path} status=200", details=details)


def replays(steps, tmp_path) -> bool:
    (tmp_path / "a.yaml").write_text(write({"name": "a", "steps": steps}, ()))
    return main(["run", str(tmp_path / "a.yaml"), "-seed=1"]) == 0


@pytest.mark.parametrize(("action_s", "state"), [(500, "prepublished"), (700, "active")])
def test_prepublished_key_is_activated_between_the_same_actions(action_s, state, tmp_path) -> None:
    events = [
        request(2.0, f"operator/keyring/rotate?publish_time={602 * 10**9}", id=str(uuid.UUID(int=1))),
        request(action_s, "namespace", send={"Name": "team"}),
    ]
    steps = ScenarioFromLog(PLAN, [*STARTUP, *events]).steps
    check = {"operator": {"get": "/v1/operator/keyring/keys"}, "body": [{"KeyID": "${key-1}", "State": state}]}
    rotation = next(index for index, step in enumerate(steps) if "key-1" in step.get("keep", ()))
    steps[rotation + 1 : rotation + 1] = [{"run": "2s"}, {**check, "body": [{"State": "prepublished"}]}]
    assert replays([*steps, check], tmp_path)


def test_restore_step_sends_its_min_index(tmp_path) -> None:
    write_variable = {
        "operator": {"put": "/v1/var/a", "send": {"Items": {"a": "b"}}},
        "body": '"ModifyIndex":4000000000',
    }
    steps = [{"save": "s"}, {"restore": "s", "min_index": 4 * 10**15}, write_variable]
    assert replays(steps, tmp_path)


def test_events_survive_rotation_or_their_loss_is_detected(tmp_path, monkeypatch) -> None:
    server = tmp_path / "n1"
    server.mkdir()
    action_log.note(tmp_path, action_log.Action(1.5, action_log.START, "n1"))
    for second in range(1, 5):
        line = f"1970-01-01T00:00:0{second}.000Z [INFO]  raftsim.raft: entering leader state: term={second}\n"
        (server / "agent.log").write_text(line * 2)
        history.rotate_log(server)
    times = [event.time for event in history.read_history(tmp_path, PLAN) if event.what == history.ROLE]
    assert times == [1, 1, 2, 2, 3, 3, 4, 4]
    assert history.incomplete_logs(tmp_path, PLAN) == []
    monkeypatch.setattr(history, "MAX_KEPT_BYTES", 10)
    (server / "agent.log").write_text(line)
    history.rotate_log(server)
    assert history.incomplete_logs(tmp_path, PLAN) == ["n1"]


@pytest.mark.integration
@pytest.mark.live
def test_changes_replay_without_secrets(tmp_path, monkeypatch, capsys) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.delenv("NOMAD_ADDR", raising=False)
    monkeypatch.chdir(tmp_path)
    spec = ClusterSpec(http_port=0, rpc_port=0, faults=True, acl=True)
    cluster = LocalCluster.create(tmp_path / "clusters" / "default", spec, tied=True)

    def send(method, path, body=None, token=None):
        with closing(cluster.credentials.connection(leader.http_port, 60)) as connection:
            data = json.dumps(body) if isinstance(body, dict) else body
            connection.request(method, f"/v1/{path}", data, {"X-Nomad-Token": token or cluster.credentials.token})
            response = connection.getresponse()
            content = response.read()
        assert response.status == 200, content
        return json.loads(content) if content.startswith((b"{", b"[")) else content

    def has_logged(text):
        return text in (cluster.directory / leader.name / "agent.log").read_text()

    try:
        cluster.start()
        name = cluster.await_leader(60).name
        (leader,) = (node for node in cluster.plan.nodes if node.name == name)
        follower = next(node for node in cluster.plan.nodes if node is not leader)
        secrets = [cluster.credentials.token, str(uuid.uuid4()), "variable-value"]
        send("PUT", "acl/bootstrap", {"BootstrapSecret": secrets[1]})
        send("PUT", "var/a", {"Items": {"a": secrets[2]}})
        send("PUT", "acl/policy/p", {"Name": "p", "Rules": 'operator {\n  policy = "read"\n}'})
        role = send("PUT", "acl/role", {"Name": "r", "Policies": [{"Name": "p"}]})
        token = send("PUT", "acl/token", {"Type": "client", "Roles": [{"ID": role["ID"]}]})
        secrets.append(token["SecretID"])
        send("PUT", f"acl/token/{token['AccessorID']}", token | {"Name": "renamed"})
        one_time = send("PUT", "acl/token/onetime", token=token["SecretID"])["OneTimeToken"]["OneTimeSecretID"]
        secrets.append(one_time)
        send("PUT", "acl/token/onetime/exchange", {"OneTimeSecretID": one_time})
        send("DELETE", f"acl/token/{token['AccessorID']}")
        send("DELETE", f"acl/role/{role['ID']}")
        archive = send("GET", "operator/snapshot")
        send("PUT", "namespace/team", {"Name": "team"})
        send("PUT", "operator/autopilot/configuration", {"MaxTrailingLogs": 77, "LastContactThreshold": "1s"})
        send("PUT", "operator/autopilot/configuration?cas=99999", {"MaxTrailingLogs": 88})
        send("PUT", "operator/scheduler/configuration", {"SchedulerAlgorithm": "spread"})
        (first_key,) = send("GET", "operator/keyring/keys")
        send("PUT", "operator/keyring/rotate?full=true")
        send("DELETE", f"operator/keyring/key/{first_key['KeyID']}")
        send("PUT", "raftsim/compaction", {"snapshot_threshold_entries": 500})
        send("PUT", f"operator/snapshot?min_index={2**52}", archive)
        send("PUT", f"agent/join?address={follower.rpc_address}")
        cluster.isolate(follower.name)
        cluster.heal()
        cluster.kill(follower.name)
        send("PUT", f"agent/force-leave?node={follower.name}.global")
        send("PUT", f"operator/keyring/rotate?publish_time={time.time_ns() + 3600 * 10**9}")
        now = time.monotonic()
        send("PUT", "raftsim/fault", {"clock": {"set_at": now, "shown": now + 0.5, "rate": 1}, "apply_s": 0.001})
        hold = {"h": {"match": {"src": [follower.id]}}}
        cluster.nodes[leader.name].change_faults({"holds": hold}, cluster.credentials)  # as the web UI does
        send("PUT", "raftsim/fault/link", {"block": [follower.id]})
        wait_until(lambda: has_logged("fault/link"))
        assert main(["record", "-o=all.yaml"]) == 0
        send("PUT", "raftsim/fault", {"clock": {}})
        wait_until(lambda: has_logged('"jump_s":-'))
        assert main(["record", "-o=incomplete.yaml"]) == 1
        text = Path("all.yaml").read_text()
        written = text + "".join(path.read_text() for path in cluster.directory.glob("*/agent.log"))
    finally:
        cluster.destroy()
    assert "can't set a clock back" in capsys.readouterr().err
    assert "can't set a clock back" in Path("incomplete.yaml").read_text()
    assert not [secret for secret in secrets if secret in written]
    steps = read(text)["steps"]
    requests = [step["operator"] for step in steps if "operator" in step]
    assert len(requests) == 19
    assert "publish_time=${now+3" in requests[-1]["put"]
    assert {"clock", "slow", "hold", "partition"} <= {verb for step in steps for verb in step}
    assert [spec["send"]["MaxTrailingLogs"] for spec in requests if "autopilot" in spec.get("put", "")] == [77]
    assert {"restore": "snapshot-1", "min_index": 2**52} in steps
    for seed in (1, 2):
        assert main(["run", "all.yaml", f"-seed={seed}"]) == 0
