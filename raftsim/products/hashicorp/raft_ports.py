"""Decides which members are up, from their Raft ports and from the leader's contact with them."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Final

from raftsim.network.addresses import endpoint
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.query import MAX_URLS

_PORT_S: Final = 2.0


def with_port_states(members: Observed, heard: Mapping[str, bool], *, led: bool) -> Observed:
    """Update the members' states. `heard` says, by ID, whether the leader just heard from a follower.

    With `led`, the list of members came from a leader. The ports prove nothing if none responds, or if that leader's
    port doesn't, because then a firewall is in the way.
    """
    probed = members.servers[:MAX_URLS]
    with ThreadPoolExecutor(max_workers=len(probed)) as pool:
        ports = dict(zip(probed, pool.map(port_answers, (server.address for server in probed)), strict=True))
    known_up = [server for server in probed if led and server.leader]
    ports_reachable = any(ports[server] for server in known_up or probed)
    servers = tuple(
        _with_state(
            server, port=ports.get(server), heard=heard.get(server.id), ports_reachable=ports_reachable, led=led
        )
        for server in members.servers
    )
    return replace(members, servers=servers, may_be_late=not ports_reachable and not heard)


def _with_state(server: Server, *, port: bool | None, heard: bool | None, ports_reachable: bool, led: bool) -> Server:
    """Combine the evidence about one server. None means unknown, for both `port` and `heard`."""
    reported = False if server.up is False else heard
    port_is_down = port is False or (port is None and not reported)
    if ports_reachable and port_is_down and reported is not False:  # only the port shows that the server is down
        return replace(server, up=False, leader=False, runs=False)
    up = reported
    if up is None:
        up = port or server.up
    # A server reports a dead leader until its own election timeout expires.
    may_lead = led if up is None else up
    return replace(server, up=up, leader=bool(server.leader) and may_lead, runs=port or None)


def port_answers(address: str) -> bool | None:
    """Whether a process works behind this Raft port; None if this machine cannot connect.

    No byte is sent. A server closes a connection that ends so, and logs no error. For a frozen server the kernel
    accepts the connection, but does not close it.
    """
    try:
        connection = socket.create_connection(endpoint(address), _PORT_S)
    except (OSError, ValueError) as error:
        return False if isinstance(error, ConnectionRefusedError) else None
    with connection:
        try:
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
        except OSError as error:
            return not isinstance(error, TimeoutError)
    return True
