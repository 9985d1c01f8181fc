"""Tests of whole clusters with TLS: elections, replication, failover, and no unencrypted data."""

import json
import socket
import stat
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from raftsim.client import Client, ClientTls
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.network.tls import TlsError
from raftsim.network.tls.pem_files import import_certificates
from raftsim.network.wire.refusal import encode_refusal
from tests.agent.processes import PATIENCE_S, free_base_ports, raftsim, running
from tests.network.tls.test_https import PLAIN
from tests.polling import wait_until

pytestmark = pytest.mark.live


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(http_port=0, rpc_port=0, tls=True), tied=True)
    try:
        yield cluster
    finally:
        cluster.destroy()


def send_plaintext(port: int, request: bytes) -> bytes:
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read()


async def test_election_replication_and_failover_over_tls(cluster: LocalCluster) -> None:
    cluster.start()
    first = cluster.await_leader(PATIENCE_S)
    assert first is not None
    environment = cluster.environment(first.http_address)
    tls = ClientTls(
        ca_file=environment["NOMAD_CACERT"],
        cert_file=environment["NOMAD_CLIENT_CERT"],
        key_file=environment["NOMAD_CLIENT_KEY"],
    )
    async with Client([node.rpc_address for node in cluster.plan.nodes], tls=tls) as client:
        await client.put("a", {"before": "1"})
        cluster.kill("leader")
        await client.put("b", {"after": "2"})
    second = cluster.await_leader(PATIENCE_S)
    assert second is not None
    assert second.term > first.term

    listed = raftsim("var", "list", "-json", env=cluster.environment(second.http_address))
    assert [variable["Path"] for variable in json.loads(listed.stdout)] == ["a", "b"]
    cluster.restart(first.name)
    added = cluster.add()
    add = ("operator", "raft", "add-peer", f"-peer-address={added.rpc_address}")
    assert raftsim(*add, env=cluster.environment(second.http_address)).returncode == 0
    wait_until(lambda: cluster.status()[-1].term)  # The new server reopens its RPC port when it joins.

    for node in cluster.plan.nodes:
        assert send_plaintext(node.http_port, b"GET /v1/vars HTTP/1.1\r\n\r\n") == PLAIN
        assert send_plaintext(node.rpc_port, b"\0\0\0\1x") == encode_refusal("TLS is required")
        api = f"the API is at https://{node.http_address}\n".encode()
        assert send_plaintext(node.rpc_port, b"GET /v1/vars HTTP/1.1\r\n\r\n").endswith(api)


def test_only_the_owner_can_read_keys(cluster: LocalCluster) -> None:
    found = {path.name: stat.S_IMODE(path.stat().st_mode) for path in (cluster.directory / "tls").iterdir()}
    assert sorted(found) == [
        "global-cli-nomad-key.pem",
        "global-cli-nomad.pem",
        "global-server-nomad-key.pem",
        "global-server-nomad.pem",
        "nomad-agent-ca-key.pem",
        "nomad-agent-ca.pem",
    ]
    assert {name for name, mode in found.items() if mode == 0o600} == {name for name in found if "-key" in name}


def test_demo_exports_working_tls_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    http, rpc = free_base_ports(1)
    ports = ("-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}")
    with running("demo", "-tls", *ports) as demo:
        demo.wait_for("Ctrl-C to stop")
        line = demo.wait_for("export NOMAD_ADDR=https://")
        words = line.split()
        environment = dict(word.split("=", 1) for word in words[1:])
        assert sorted(environment) == ["NOMAD_ADDR", "NOMAD_CACERT", "NOMAD_CLIENT_CERT", "NOMAD_CLIENT_KEY"]
        assert "leader" in raftsim("operator", "raft", "list-peers", env=environment).stdout
        printed = raftsim("cluster", "env").stdout
        assert printed.split() == words
        again = raftsim("cluster", "start", f"-name=demo-{http}", "-tls=false")
        assert "already exists with different options (-tls)" in again.stderr


def test_missing_library_error_mentions_the_extra(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "raftsim.network.tls.certificates", None)
    monkeypatch.delattr("raftsim.network.tls.certificates", raising=False)
    with pytest.raises(ClusterError, match="cryptography>="):
        LocalCluster.create(tmp_path / "c", ClusterSpec(tls=True))
    assert not (tmp_path / "c").exists()
    with pytest.raises(TlsError, match="requires the cryptography package"):
        import_certificates()
