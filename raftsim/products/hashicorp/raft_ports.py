"""Determine which members are up by probing their Raft ports and checking the leader's contact with them."""

from __future__ import annotations

import socket
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Final

from raftsim.network.addresses import endpoint
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.query import MAX_URLS

_PROBE_TIMEOUT_S: Final = 2.0


def with_port_states(members: Observed, heard: Mapping[str, bool], *, has_leader: bool) -> Observed:
    """Update the members' states. `heard` maps each follower's ID to whether the leader just heard from it.

    `has_leader` is true if the member list came from a leader. If no port responds, or if that leader's port doesn't,
    then a firewall is in the way and the probes prove nothing.
    """
    probed = members.servers[:MAX_URLS]
    with ThreadPoolExecutor(max_workers=len(probed)) as pool:
        ports = dict(zip(probed, pool.map(port_answers, (server.address for server in probed)), strict=True))
    known_up = [server for server in probed if has_leader and server.leader]
    ports_reachable = any(ports[server] for server in known_up or probed)
    servers = tuple(
        _with_state(
            server,
            port=ports.get(server),
            heard=heard.get(server.id),
            ports_reachable=ports_reachable,
            has_leader=has_leader,
        )
        for server in members.servers
    )
    return replace(members, servers=servers, may_be_late=not ports_reachable and not heard)


def _with_state(
    server: Server, *, port: bool | None, heard: bool | None, ports_reachable: bool, has_leader: bool
) -> Server:
    """Combine the evidence about one server. For both `port` and `heard`, None means unknown."""
    reported = False if server.up is False else heard
    port_is_down = port is False or (port is None and not reported)
    # The port is the only evidence that the server is down.
    if ports_reachable and port_is_down and reported is not False:
        return replace(server, up=False, leader=False, runs=False)
    up = reported
    if up is None:
        up = port or server.up
    # A server keeps reporting a dead leader until its own election timeout expires.
    may_lead = has_leader if up is None else up
    return replace(server, up=up, leader=bool(server.leader) and may_lead, runs=port or None)


def port_answers(address: str) -> bool | None:
    """Return whether a responsive process is listening on this Raft port, or None if the port can't be reached.

    The probe doesn't send any data. A running server closes such a connection without logging an error. If the server
    is paused, the kernel accepts the connection but never closes it.
    """
    try:
        connection = socket.create_connection(endpoint(address), _PROBE_TIMEOUT_S)
    except (OSError, ValueError) as error:
        return False if isinstance(error, ConnectionRefusedError) else None
    with connection:
        try:
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
        except OSError as error:
            return not isinstance(error, TimeoutError)
    return True
