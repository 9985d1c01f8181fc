"""The relay cuts and slows links by their sender. This process acts as the sender n1, and listens for the server n2."""

import asyncio
import gc
import json
import os
import socket
import subprocess
import time
from contextlib import ExitStack

import pytest

from raftsim.agent.free_ports import free_ports
from raftsim.agent.process import ProcessId
from raftsim.local_cluster.cluster_spec import BACKEND_HOST, NodePlan
from raftsim.local_cluster.fault_file import store_faults
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.relay import Relay
from raftsim.network.addresses import LOOPBACK
from tests.polling import wait_until

pytestmark = pytest.mark.linux
PATIENCE_S = 60


class Link:
    def __init__(self, directory, opened):
        self.opened = opened
        self.process = opened.enter_context(subprocess.Popen(["cat"], stdin=subprocess.PIPE))
        self.nodes = []
        for name, pid in (("n1", os.getpid()), ("n2", self.process.pid)):
            rpc, gossip = free_ports(LOOPBACK, 2)
            node = ClusterNode(
                NodePlan(name, name, 0, rpc, str(directory / name), gossip), directory / name, tied=False
            )
            node.faults_path.parent.mkdir(parents=True)
            (node.directory / "pid").write_text(str(ProcessId.of(pid)))
            self.nodes.append(node)
        self.sender, self.server = self.nodes
        self.listener = opened.enter_context(socket.create_server((BACKEND_HOST, self.server.plan.rpc_port)))
        self.listener.settimeout(PATIENCE_S)
        self.sender.relay = Relay(self.sender, lambda: self.nodes)
        opened.callback(self.sender.relay.close)
        self.relay = Relay(self.server, lambda: self.nodes)
        self.relay.start()
        opened.callback(self.end)

    def end(self):
        self.process.kill()
        self.relay.join(PATIENCE_S)

    def set(self, **links):
        self.sender.faults_path.with_suffix(".new").write_text(json.dumps({"links": links}))
        self.sender.faults_path.with_suffix(".new").replace(self.sender.faults_path)
        self.relay.read_faults()

    def dial(self):
        return self.opened.enter_context(socket.create_connection((LOOPBACK, self.server.plan.rpc_port), PATIENCE_S))

    def accept(self):
        far = self.opened.enter_context(self.listener.accept()[0])
        far.settimeout(PATIENCE_S)
        return far


@pytest.fixture
def link(tmp_path):
    with ExitStack() as opened:
        yield Link(tmp_path, opened)


def has_nothing(connection):
    connection.settimeout(0)
    with pytest.raises(BlockingIOError):
        connection.recv(1)
    connection.settimeout(PATIENCE_S)
    return True


def test_one_way_cut_buffers_data_until_healed(link):
    near, far = link.dial(), link.accept()
    link.set(cuts=[["n1", "n2"]])
    near.sendall(b"there")
    wait_until(lambda: link.relay.effects["n1", "n2", "cut"])
    far.sendall(b"back")
    assert near.recv(9) == b"back"
    assert has_nothing(far)
    link.set()
    assert far.recv(9) == b"there"


def test_cut_from_another_command_stalls_new_connections(link):
    store_faults(link.sender, {"links": {"cuts": [["n1", "n2"]]}})
    wait_until(lambda: link.relay._cuts)
    link.dial().sendall(b"late")
    wait_until(lambda: link.relay.effects["n1", "n2", "cut"])
    store_faults(link.sender, {"links": {}})
    assert link.accept().recv(9) == b"late"


def test_cut_does_not_affect_non_server_processes(link):
    link.set(cuts=[["n1", "n2"]])
    (link.sender.directory / "pid").unlink()
    link.dial().sendall(b"tool")
    assert link.accept().recv(9) == b"tool"


def test_slow_link_delays_bytes(link):
    near, far = link.dial(), link.accept()
    link.set(models={"n2": {"delay": {"uniform": [0.05, 0.05]}, "bytes_per_s": 100}})
    sent = time.monotonic()
    near.sendall(b"12345")
    assert far.recv(9) == b"12345"
    assert time.monotonic() - sent >= 0.099
    assert link.relay.effects["n1", "n2", "thin"] == 1


def test_gossip_is_dropped_by_cut_and_relayed_from_advertised_address(link):
    ours, theirs = (link.opened.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in link.nodes)
    ours.bind((BACKEND_HOST, link.sender.plan.gossip_port))
    theirs.bind((BACKEND_HOST, link.server.plan.gossip_port))
    theirs.settimeout(PATIENCE_S)
    link.set(cuts=[["n1", "n2"]])
    ours.sendto(b"lost", (LOOPBACK, link.server.plan.gossip_port))
    wait_until(lambda: link.relay.effects["n1", "n2", "cut"])
    link.set()
    ours.sendto(b"heard", (LOOPBACK, link.server.plan.gossip_port))
    assert theirs.recvfrom(9) == (b"heard", (LOOPBACK, link.sender.plan.gossip_port))


def test_dead_server_port_refuses_connections(link):
    link.end()
    with pytest.raises(ConnectionRefusedError):
        link.dial()


def test_each_write_during_clog_is_counted(link):
    near, _ = link.dial(), link.accept()
    link.set(clogs=[["n1", "n2", time.monotonic() + 1000]])
    for count in (1, 2):
        near.sendall(b"x")
        wait_until(lambda count=count: link.relay.effects["n1", "n2", "clog"] == count)
    assert link.relay.effects.total() == 2


def test_extended_clog_is_counted_without_new_data(link):
    near, far = link.dial(), link.accept()
    link.set(clogs=[["n1", "n2", time.monotonic() + 1000]])
    near.sendall(b"x")
    wait_until(lambda: link.relay.effects["n1", "n2", "clog"] == 1)
    link.set(clogs=[["n1", "n2", time.monotonic() + 2000]])
    wait_until(lambda: link.relay.effects["n1", "n2", "clog"] == 2)
    link.set()
    assert far.recv(9) == b"x"


def test_connection_that_arrives_as_the_server_exits_is_closed(link, monkeypatch):
    clients = []

    async def exit_during_reload(_function, *_args):
        """Make the event loop accept a connection just before the relay sees the exit."""
        link.process.kill()
        link.process.wait()
        clients.append(link.dial())
        monkeypatch.undo()
        await asyncio.sleep(0)
        await asyncio.sleep(0)

    monkeypatch.setattr(asyncio, "to_thread", exit_during_reload)
    link.relay.join(PATIENCE_S)
    gc.collect()  # A transport that was left half built raises in its finalizer, which fails the test.
    assert clients[0].recv(1) == b""
