"""Simulate `server join`, in which a server contacts other servers by address and forms a cluster with them."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

from raftsim.network.addresses import RPC_PORT, host_of
from raftsim.server.history import peer_conflict
from raftsim.server.requests import OK, ContactServers, Join, Outcome, Request, join_failure
from raftsim.sim.host import Host
from raftsim.sim.network import Network
from raftsim.sim.simulation import PendingOutcome

Submit = Callable[[str, Request, Callable[[Outcome], None]], object]
After = Callable[[float, Callable[[], None]], object]

_RETRY_INTERVAL_S: Final = 30.0  # an agent's default `retry_interval`
_CHECK_INTERVAL_S: Final = 1.0  # how long an agent without a leader waits before it asks its peers


class Contacts:
    """The simulated counterpart of agent/joining.py, which handles `ContactServers` requests.

    `submit` sends a request to a server, identified by name. `after` calls a function after a delay.
    """

    def __init__(self, hosts: Mapping[str, Host], network: Network, submit: Submit, after: After) -> None:
        self._hosts = hosts
        self._network = network
        self._submit = submit
        self._after = after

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
        elif not self._can_connect(host, peer):
            done(f"failed to join {target}: timed out")
        elif conflict := _conflict(host, peer):
            done(f"{target}: {conflict}")
        else:
            self._network.learn_addresses(host, {peer.id: address})
            # If the peer isn't in a cluster yet, it's waiting to be added, so `host` adds it instead.
            adds_peer = _is_new(peer) or (host.node and host.node.standing.adds(peer.id))
            member, joining = (host, peer) if adds_peer else (peer, host)
            request = Join(joining.id, joining.info.address)
            keeps_asking = joining is host and _is_new(host)

            def on_done(outcome: Outcome) -> None:
                if outcome.kind == OK:
                    done("")
                elif keeps_asking:
                    done("")  # A new agent only reports that it reached the cluster, and then asks until it's added.
                    self._retry(host, target)
                else:
                    done(f"{target}: {join_failure(outcome)}")

            def submit(_: object = None) -> None:
                self._submit(member.name, request, on_done)

            if keeps_asking:  # The request takes time to arrive, in which the member may notice that its leader exited.
                self._network.send_in_order(host, peer, submit, None)
            else:
                submit()

    def _can_connect(self, host: Host, peer: Host) -> bool:
        return not peer.paused and self._network.cuts.isdisjoint(((host.id, peer.id), (peer.id, host.id)))

    def _retry(self, host: Host, target: str) -> None:
        incarnation = host.incarnation

        def on_done(error: str) -> None:
            if error:
                self._retry(host, target)

        def join_again() -> None:
            node = host.node
            if node is None or host.incarnation != incarnation:
                return
            if not node.standing.can_add and node.raft.config.removal(host.id) is None:
                self._join(host, target, on_done)

        def join_through_peers() -> None:
            node = host.node
            if node is not None and host.incarnation == incarnation and node.standing.should_ask:
                for peer in self._hosts.values():
                    is_reachable = peer.id in node.links.addresses and self._can_connect(host, peer)
                    if is_reachable and node.raft.config.removal(host.id) is None:
                        self._submit(peer.name, Join(host.id, host.info.address), lambda _: None)

        self._after(_CHECK_INTERVAL_S, lambda: host.run_external(join_through_peers))
        self._after(_RETRY_INTERVAL_S, lambda: host.run_external(join_again))


def _conflict(host: Host, peer: Host) -> str:
    """Return why the two servers' data keeps them from forming a cluster, or "" if it doesn't."""
    if _is_new(host) or _is_new(peer):
        return ""
    return peer_conflict(peer.info.name, peer.cluster_id, peer.history, host.cluster_id, host.history)


def _is_new(host: Host) -> bool:
    """Return whether the server is running, and has never been in a cluster."""
    return host.node is not None and not host.node.raft.config.servers
