"""Simulate `server join`, in which a server contacts other servers by address and forms a cluster with them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress

from raftsim.network.addresses import RPC_PORT, host_of
from raftsim.server.requests import OK, ContactServers, Join, Outcome, Request, join_failure
from raftsim.sim.host import Host
from raftsim.sim.network import Network
from raftsim.sim.simulation import PendingOutcome

Submit = Callable[[str, Request, Callable[[Outcome], None]], object]


class Contacts:
    """The simulated counterpart of agent/joining.py, which handles `ContactServers` requests.

    `submit` sends a request to a server, identified by name.
    """

    def __init__(self, hosts: Mapping[str, Host], network: Network, submit: Submit) -> None:
        self._hosts = hosts
        self._network = network
        self._submit = submit

    def contact(self, pending: PendingOutcome) -> None:
        """Contact each address in the request, one at a time."""
        host, request = self._hosts[pending.name], pending.request
        assert isinstance(request, ContactServers)
        if host.node is None:
            host.request(pending)
            return
        self._next(pending, host, list(request.addresses), [])

    def _next(self, pending: PendingOutcome, host: Host, remaining: list[str], errors: list[str]) -> None:
        if not remaining:
            assert isinstance(pending.request, ContactServers)
            joined = len(pending.request.addresses) - len(errors)
            pending.answer(ContactServers.ok({"joined": joined, "errors": errors}))
            return

        def on_done(error: str) -> None:
            self._next(pending, host, remaining[1:], [*errors, error] if error else errors)

        self._join(host, remaining[0], on_done)

    def _join(self, host: Host, target: str, done: Callable[[str], None]) -> None:
        """Join `host` and the server at `target` into one cluster. Calls `done` with the error, or ""."""
        address = target
        with suppress(ValueError):  # raised if the address already has a port
            address = f"{host_of(target)}:{RPC_PORT}"
        running = (other for other in self._hosts.values() if other.node is not None)
        peer = next((other for other in running if other.info.address == address), None)
        if peer is None or peer.node is None:
            done(f"failed to join {target}: Connection refused")
        elif peer.id == host.id:
            done("")
        elif peer.paused or not self._network.cuts.isdisjoint(((host.id, peer.id), (peer.id, host.id))):
            done(f"failed to join {target}: timed out")
        else:
            self._network.learn_addresses(host, {peer.id: address})
            # If the peer isn't in a cluster yet, it's waiting to be added, so `host` adds it instead.
            adds_peer = not peer.node.raft.config.servers or (host.node and host.node.standing.adds(peer.id))
            member, joining = (host, peer) if adds_peer else (peer, host)
            request = Join(joining.id, joining.info.address)

            def on_done(outcome: Outcome) -> None:
                done("" if outcome.kind == OK else f"{target}: {join_failure(outcome)}")

            self._submit(member.name, request, on_done)
