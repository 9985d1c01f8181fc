"""Limit what the operator can see, with a weaker token, a firewall, or a load balancer."""

import contextlib
import itertools
import select
import socket
import threading
from dataclasses import dataclass

from tests.trials import network
from tests.trials.cluster import Cluster, Server

_CHUNK_BYTES = 65536


@dataclass(frozen=True)
class Access:
    credential: str = "admin"  # "admin", "reader", or "none"
    route: str = "all"  # "all", "one-address", "one-server", or "balancer". A firewall hides the rest in the last two.

    def describe(self) -> str:
        return f"{self.credential}/{self.route}"


FULL_ACCESS = Access()


def open_route(cluster: Cluster, route: str, first: Server) -> list[str]:
    """Set up the route for the rest of the trial, and return the addresses that the operator knows."""
    servers = [first, *cluster.peers(first)]
    for hidden in {"one-server": servers[1:], "balancer": servers}.get(route, []):
        network.drop(network.OPERATOR_IP, hidden.ip)
    if route == "balancer":
        listener = socket.create_server((network.OPERATOR_IP, cluster.api_port))
        backends = [(server.ip, cluster.api_port) for server in servers]
        threading.Thread(target=_balance, args=(listener, backends), daemon=True).start()
        return [f"{cluster.scheme}://{network.OPERATOR_IP}:{cluster.api_port}"]
    return [cluster.api_url(server) for server in (servers if route == "all" else [first])]


def _balance(listener: socket.socket, backends: list[tuple[str, int]]) -> None:
    """Forward TCP connections round-robin, without health checks."""
    for backend in itertools.cycle(backends):
        client, _ = listener.accept()
        threading.Thread(target=_forward, args=(client, backend), daemon=True).start()


def _forward(client: socket.socket, backend: tuple[str, int]) -> None:
    source = (network.HARNESS_IP, 0)
    with client, contextlib.suppress(OSError), socket.create_connection(backend, source_address=source) as upstream:
        other_end = {client: upstream, upstream: client}
        while True:
            readable, _, _ = select.select(list(other_end), [], [])
            for connection in readable:
                data = connection.recv(_CHUNK_BYTES)
                if not data:
                    return
                other_end[connection].sendall(data)
