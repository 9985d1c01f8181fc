"""`raftsim twin` on the command line, with saved files and with servers."""

import io
import json
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

import pytest

from raftsim.cli.main import main
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.language.yaml_output import flow
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS
from tests.cli.stub import Stub
from tests.products import samples
from tests.products.offline import go_offline

Capture = pytest.CaptureFixture[str]
SECRET = "5ec2e700-0000-4000-8000-000000000000"
CONFIGURATION = "/v1/operator/raft/configuration"


@pytest.fixture
def stub(stub: Stub, monkeypatch: pytest.MonkeyPatch) -> Stub:
    go_offline(monkeypatch)
    stub.raftsim = False
    stub.on("GET", "/v1/status/leader", '"10.1.0.1:4647"')
    return stub


def test_only_get_requests_are_sent_and_the_token_is_not_saved(stub: Stub, tmp_path: Path, capsys: Capture) -> None:
    file = tmp_path / "My Cluster.yaml"
    stub.on("GET", CONFIGURATION, samples.NOMAD_CONFIGURATION)
    stub.on("GET", "/v1/operator/autopilot/health", samples.NOMAD_HEALTH, status=429)
    assert main(["twin", f"-address={stub.address}", f"-token={SECRET}", f"-out={file}"]) == 0
    assert {request.method for request in stub.requests} == {"GET"}
    assert {request.headers["X-Nomad-Token"] for request in stub.requests if "operator" in request.target} == {SECRET}
    output = capsys.readouterr()
    assert SECRET not in file.read_text() + output.out + output.err
    assert "3 servers, 2 voters" in output.out
    scenario = load(str(file))
    assert (scenario.name, scenario.cluster.down) == ("my-cluster", ("oslo-1",))
    assert main(["twin", f"-address={stub.address}", f"-out={file}"]) == 2
    assert "already exists" in capsys.readouterr().err


def test_leaderless_cluster_is_queried_with_stale(stub: Stub, capsys: Capture) -> None:
    stub.on("GET", "/v1/catalog/datacenters", ["rome"])
    stub.on("GET", CONFIGURATION, "No cluster leader", status=500)
    stub.on("GET", f"{CONFIGURATION}?stale=true", samples.CONSUL_CONFIGURATION)
    assert main(["twin", f"-address={stub.address}"]) == 0
    assert "a Consul cluster" in capsys.readouterr().out


def test_vault_server(stub: Stub, capsys: Capture) -> None:
    stub.on("GET", "/v1/sys/seal-status", {"initialized": True, "sealed": False})
    stub.on("GET", "/v1/sys/storage/raft/configuration", samples.VAULT_PEERS)
    stub.on("GET", "/v1/sys/storage/raft/autopilot/state", samples.VAULT_STATE)
    assert main(["twin", f"-address={stub.address}", f"-token={SECRET}"]) == 0
    assert "version 1.18.1" in capsys.readouterr().out
    probes = [request for request in stub.requests if request.target == "/v1/sys/seal-status"]
    others = [request for request in stub.requests if request not in probes]
    assert stub.requests[0] in probes
    assert not any(SECRET in probe.headers.values() for probe in probes)
    assert {(request.method, request.headers["X-Vault-Token"]) for request in others} == {("GET", SECRET)}
    assert not any("X-Nomad-Token" in request.headers for request in stub.requests)


def test_server_errors(stub: Stub, capsys: Capture) -> None:
    stub.on("GET", CONFIGURATION, "Permission denied", status=403)
    stub.on("GET", "/v1/operator/autopilot/health", "Permission denied", status=403)
    assert main(["twin", f"-address={stub.address}", f"-token={SECRET}"]) == 1
    message = capsys.readouterr().err
    assert "403" in message
    assert "operator:read" in message
    assert "NOMAD_TOKEN" in message
    stub.on("GET", "/v1/status/leader", status=404)
    assert main(["twin", f"-address={stub.address}"]) == 1
    assert f"{stub.address} didn't report its leader: 404" in capsys.readouterr().err


def test_saved_files_are_read_without_any_request(stub: Stub, tmp_path: Path, capsys: Capture) -> None:
    members, status = tmp_path / "members.json", tmp_path / "status.json"
    members.write_text(samples.ETCD_MEMBERS)
    status.write_text(samples.ETCD_STATUS)
    assert main(["twin", f"-address={stub.address}", str(members), str(status)]) == 0
    cluster = parse(capsys.readouterr().out, "").cluster
    assert (cluster.names, cluster.leader, cluster.non_voters) == (("lima1", "lima2", "lima3"), "lima1", ("lima3",))
    assert not stub.requests


def test_standard_input(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(samples.CONSUL_TABLE.encode())))
    assert main(["twin", "-"]) == 0
    assert "a Consul cluster" in capsys.readouterr().out


def test_unreadable_file_is_reported_with_the_cause(tmp_path: Path, capsys: Capture) -> None:
    image, gone = tmp_path / "image.png", tmp_path / "gone"
    image.write_bytes(b"\x89PNG\xff")
    for file, message in (
        (image, f"{image} isn't UTF-8 text, so save it as UTF-8"),
        (gone, f"can't read {gone}: No such file or directory"),
    ):
        assert main(["twin", str(file)]) == 2
        assert capsys.readouterr().err == f"{message}\n"


def test_invalid_scenario_is_not_written(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    peers, file = tmp_path / "peers.txt", tmp_path / "mine.yaml"
    peers.write_text(samples.NOMAD_TABLE)
    monkeypatch.setattr("raftsim.cli.commands.twin.format_scenario", lambda *_: "name: mine\n")
    assert main(["twin", str(peers), f"-out={file}"]) == 70
    assert not file.exists()


@pytest.mark.integration
@pytest.mark.live
@pytest.mark.parametrize("raft_protocol", [2, 3])
def test_model_of_a_live_cluster_has_its_configuration(raft_protocol: int, tmp_path: Path) -> None:
    file = tmp_path / "mine.yaml"
    cluster = LocalCluster.create(
        tmp_path / "cluster", ClusterSpec(http_port=0, rpc_port=0, raft_protocol=raft_protocol)
    )
    try:
        cluster.start()
        leader = cluster.await_leader(30)
        assert leader is not None
        address = f"http://{leader.http_address}"
        assert main(["operator", "raft", "demote-peer", f"-address={address}", f"-peer-id={_follower(address)}"]) == 0
        original = _get(address)
        assert main(["twin", f"-address={address}", f"-out={file}"]) == 0
    finally:
        cluster.stop()
    assert sorted(server["Voter"] for server in original) == [False, True, True]
    assert parse(file.read_text(), "").cluster.probed
    expected = f"  - operator: {{get: {CONFIGURATION}}}\n    body: {flow({'Servers': original})}\n"
    assert run_simulated(parse(file.read_text() + expected, ""), 5, lambda _: None).verdict == PASS


def _follower(address: str) -> str:
    return next(str(server["ID"]) for server in _get(address) if not server["Leader"])


def _get(address: str) -> list[dict[str, Any]]:
    with urlopen(Request(address + CONFIGURATION), timeout=30) as answer:
        return list(json.load(answer)["Servers"])


def test_empty_file_is_an_error_only_if_it_is_the_only_input(tmp_path: Path, capsys: Capture) -> None:
    members, alarms = tmp_path / "members.json", tmp_path / "alarms.txt"
    members.write_text(samples.ETCD_MEMBERS)
    alarms.write_text("")
    assert main(["twin", str(alarms)]) == 2
    assert capsys.readouterr().err == f"{alarms} is empty\n"
    assert main(["twin", str(members), str(alarms)]) == 0
    assert f"Warning: {alarms} is empty." in capsys.readouterr().err


@pytest.mark.integration
def test_plan_is_inconclusive_without_a_member_list(tmp_path: Path, capsys: Capture) -> None:
    members, file = tmp_path / "members.txt", tmp_path / "mine.yaml"
    members.write_text(samples.NOMAD_MEMBERS.replace("failed", "alive "))
    assert main(["twin", str(members), f"-out={file}"]) == 0
    output = capsys.readouterr().out
    assert "3 servers seen, membership unknown" in output
    assert output.endswith("\n    nomad operator raft list-peers\n")
    assert main(["plan", str(file), "-seeds=1", "-j=1", "-do=add new"]) == 3


def test_product_flag_overrides_the_detected_product(tmp_path: Path, capsys: Capture) -> None:
    peers = tmp_path / "peers.txt"
    peers.write_text(samples.NOMAD_TABLE)
    assert main(["twin", str(peers), "-product=raftsim"]) == 0
    assert parse(capsys.readouterr().out, "").cluster.product.key == "raftsim"
