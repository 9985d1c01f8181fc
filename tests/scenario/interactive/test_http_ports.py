"""Simulated servers handle HTTP requests like live servers, but in virtual time."""

import json
import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection

import nomad
import pytest

from raftsim.scenario.interactive.http_ports import HttpPorts
from raftsim.scenario.interactive.virtual_cluster import VirtualCluster
from raftsim.scenario.simulated.sim_agent import Serving, SimAgent
from tests.cli.terminal import run
from tests.scenario.interactive.serving import PATIENCE_S, served, with_leader


@contextmanager
def send_request(ports: HttpPorts, name: str, path: str) -> Iterator[socket.socket]:
    """Send a request, and yield the non-blocking socket."""
    host, port = ports.address(name).split(":")
    with socket.create_connection((host, int(port))) as client:
        client.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
        client.settimeout(0)
        yield client


def try_receive(client: socket.socket) -> bytes | None:
    """Return the data received so far, b"" if the connection is closed, or None if nothing has arrived."""
    try:
        return client.recv(1 << 16)
    except BlockingIOError:
        return None


def await_response(cluster: VirtualCluster, ports: HttpPorts, client: socket.socket) -> bytes:
    """Step through up to one second of virtual time, and return the first data received."""
    for _ in range(100):
        cluster.pace.step(0.01)
        ports.serve(cluster.turn())
        if found := try_receive(client):
            return found
    raise AssertionError("no answer")


def test_standard_clients_and_commands_work() -> None:
    with served() as (cluster, ports):
        address = f"http://{ports.address('n2')}"
        client = nomad.Nomad(address=address, timeout=PATIENCE_S)
        assert client.status.leader.get_leader() == cluster.target.address(cluster.target.leader() or "")
        assert len(client.operator.get_configuration()["Servers"]) == 3
        assert client.agent.get_agent()["member"]["Name"] == "n2.global"

        put = run("var", "put", "app/db", "user=alice", NOMAD_ADDR=address)
        assert (put.code, put.err) == (0, "")
        assert client.variable.get_variable("app/db")["Items"] == {"user": "alice"}
        gone = next(name for name in ("n1", "n3") if name != cluster.target.leader())
        left = run(
            "operator", "raft", "remove-peer", f"-peer-address={cluster.target.address(gone)}", NOMAD_ADDR=address
        )
        assert (left.code, left.err) == (0, "")
        assert len(client.operator.get_configuration()["Servers"]) == 2


def test_streamed_responses() -> None:
    """Cover another server's log stream, the event stream, and a blocking query."""
    with served() as (cluster, ports), closing(HTTPConnection(ports.address("n1"), timeout=PATIENCE_S)) as first:
        other = next(name for name in cluster.target.names if name != "n1")
        first.request("GET", f"/v1/agent/monitor?plain=true&server_id={other}.global")
        log = first.getresponse()
        with closing(HTTPConnection(ports.address("n2"), timeout=PATIENCE_S)) as second:
            second.request("GET", "/v1/event/stream?topic=Variable")
            events = second.getresponse()
            assert events.readline() == b"{}\n"
            with closing(HTTPConnection(ports.address("n3"), timeout=PATIENCE_S)) as third:
                third.request("PUT", "/v1/var/x", '{"Path": "x", "Items": {"a": "b"}}')
                index = json.loads(third.getresponse().read())["ModifyIndex"]
                third.request("GET", f"/v1/vars?index={index}&wait=50ms")
                assert len(json.loads(third.getresponse().read())) == 1
            assert json.loads(events.readline())["Events"][0]["Key"] == "x"
        cluster.target.world.after(0, lambda: cluster.target.world.isolate(cluster.target.leader() or ""))
        assert b" [INFO]  raftsim.raft: " in log.readline()


def test_requests_wait_while_time_is_paused() -> None:
    with with_leader() as (cluster, ports):
        cluster.pace.set(0)
        with send_request(ports, "n1", "/v1/status/leader") as client:
            for _ in range(20):
                ports.serve(cluster.turn())
                assert try_receive(client) is None
            assert await_response(cluster, ports, client).startswith(b"HTTP/1.0 200 OK")


def test_crashed_server_refuses_connections_and_a_paused_one_delays_them() -> None:
    with with_leader() as (cluster, ports):
        target = cluster.target
        with send_request(ports, "n2", "/v1/vars?index=999") as client:
            target.wait(lambda: False, 0.1)
            target.fault_table.world.crash("n2")
            ports.serve(cluster.turn())
            assert try_receive(client) == b""
        with pytest.raises(ConnectionRefusedError), send_request(ports, "n2", "/"):
            pass
        target.restart("n2")
        target.world.pause("n2")
        ports.serve(cluster.turn())
        with send_request(ports, "n2", "/v1/status/leader") as client:
            target.wait(lambda: False, 0.5)
            assert try_receive(client) is None
            target.world.resume("n2")
            assert await_response(cluster, ports, client).startswith(b"HTTP/1.0 200 OK")


def test_web_ui_gets_no_secrets_when_acls_are_enabled() -> None:
    with served(acl=True, snapshot={"threshold": 5, "trailing": 1}) as (cluster, ports):
        address = f"http://{ports.address('n1')}"
        secret = json.loads(run("acl", "bootstrap", "-json", NOMAD_ADDR=address).out)["SecretID"]
        for count in range(8):
            put = run("var", "put", "-force", "a/b", f"user=alice{count}", NOMAD_ADDR=address, NOMAD_TOKEN=secret)
            assert (put.code, put.err) == (0, "")
        assert "alice7" in run("var", "get", "a/b", NOMAD_ADDR=address, NOMAD_TOKEN=secret).out
        cluster.step_runner.do({"wipe": "n3"}).result(PATIENCE_S)
        cluster.step_runner.do({"restart": "n3"}).result(PATIENCE_S)
        cluster.target.world.after(0, lambda: None)
        shown = "".join(line for lines in cluster.trace_buffer.recorded() for line in lines)
        assert b"a/b".hex() in shown
        for text in (secret, "alice"):
            assert text not in shown
            assert text.encode().hex() not in shown


def test_secrets_are_not_derived_from_the_seed() -> None:
    with with_leader() as (cluster, ports):
        serving = Serving(("127.0.0.1", 1), ports.telemetry, cluster.input_log)
        agents = [SimAgent(cluster.target.world, "n1", serving=serving) for _ in "ab"]
        ids = [agent.new_id() for agent in agents]
    assert ids[0] != ids[1]
