"""A host that disappeared without closing its connections can use the cluster again when it returns."""

import socket
import struct
from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest

from raftsim.network.addresses import HTTP_PORT
from tests.acceptance.netns.servers import Cluster, wait_patiently
from tests.agent.processes import PATIENCE_S

pytestmark = [pytest.mark.netns, pytest.mark.live, pytest.mark.linux]

# These ports are outside the ephemeral range, so a new connection can't reset an old one by chance.
CLIENT_PORTS = range(20_000, 20_010)
DISCARD_ON_CLOSE = struct.pack("ii", 1, 0)
LEADER_PATH = "/v1/status/leader"


def test_client_host_is_served_after_a_power_loss(lan_cluster: Cluster) -> None:
    (server,) = lan_cluster.start(1, {"limits.http_max_conns_per_client": len(CLIENT_PORTS)})
    client = lan_cluster.lan.add_host()
    with client.entered(), ExitStack() as connections:
        for port in CLIENT_PORTS:
            connection = HTTPConnection(server.host.ip, HTTP_PORT, PATIENCE_S, (client.ip, port))
            connections.enter_context(closing(connection))
            connection.request("GET", LEADER_PATH)
            assert connection.getresponse().read()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, DISCARD_ON_CLOSE)
        assert server.request("GET", LEADER_PATH, client=client) is None
        # A retransmission would reveal the dead connections without keepalive.
        wait_patiently(lambda: "unacked" not in server.host.run("ss --tcp --numeric --info state established"))
        client.isolate()
    client.heal()
    wait_patiently(lambda: server.request("GET", LEADER_PATH, client=client))


def test_removed_server_rejoins_without_waiting_for_the_retry_interval(lan_cluster: Cluster) -> None:
    settings = {
        "raftsim.dead_after": "5s",
        "server.server_join.retry_interval": "1h",
        "autopilot.server_stabilization_time": "1s",
    }
    leader, _, follower = lan_cluster.start(3, settings)
    log = follower.agents[-1].lines
    lines_before = len(log)
    follower.host.isolate()
    wait_patiently(lambda: leader.voters() == 2)
    wait_patiently(lambda: any("joining: " in line for line in log[lines_before:]), "a failed join attempt")
    assert leader.put("missed")
    follower.host.heal()
    wait_patiently(lambda: follower.has("missed"))
    wait_patiently(lambda: leader.voters() == 3)
