"""Observes every given and discovered address of a cluster in parallel, one round at a time."""

import threading
import time
from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial
from http.client import HTTPException
from typing import Final
from urllib.parse import urlsplit

from raftsim.api_client.client import ApiError, Client
from raftsim.base.errors import Failure
from raftsim.network.addresses import join_address
from raftsim.products import ports
from raftsim.products.find_cluster import shares_credentials
from raftsim.products.observation import Member, Observation, Reachability, Round, Source, host_in
from raftsim.products.observer import REQUEST_TIMEOUT_S, NotThisProduct, ServerSession, observer_of
from raftsim.products.parallel_tasks import ParallelTasks
from raftsim.products.servers import Servers

MAX_ADDRESSES: Final = 100  # the most API addresses, and the most Raft ports, to discover
_DEFAULT_PORTS: Final = {"http": 80, "https": 443}
_NOT_HTTP: Final = (
    "The port accepts connections, but sends no HTTP response. Check the scheme, and pass the address of the HTTP API"
    " instead of a Raft or gRPC port. For etcd, that's the JSON gateway, which --listen-client-http-urls can move"
)
MALFORMED: Final = (KeyError, IndexError, TypeError, AttributeError, ValueError, OverflowError)


class Surveyor:
    """Collects rounds of observations. Addresses that one round discovers are also observed in all later rounds."""

    def __init__(self, servers: Servers, product: str) -> None:
        self.observer = observer_of(product)
        self._token = servers.token
        self._first_client = servers.clients[0]
        self._targets = {client.address.rstrip("/"): (client, Source.GIVEN) for client in servers.clients}
        self._raft_addresses: set[str] = set()
        self._located: set[str] = set()  # a server logs a warning for each request for its API address
        self._known: set[str] = set()  # the IDs and Raft addresses that the given servers reported
        # These haven't identified themselves as the product that the token is for.
        self._unconfirmed = set(servers.clients[1:] if servers.is_first_confirmed else servers.clients)
        self._product = product
        self.paused: Collection[str] = ()  # API and Raft addresses at which a request would only time out
        self._started = time.monotonic()
        self._lock = threading.Lock()

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self._started

    def add(self, address: str, source: Source) -> str | None:
        """Add an API address to the following rounds. Return its key, or None if it's known already or unusable.

        Credentials that were given for an encrypted connection are never sent over an unencrypted one.
        """
        key = address.rstrip("/")
        schemes = ("https",) if self._first_client.address.startswith("https:") else ("http", "https")
        if key in self._targets or key.partition("://")[0] not in schemes:
            return None
        try:
            client = self.observer.client_at(self._first_client, key)
        except Failure:
            return None
        with self._lock:
            if key in self._targets or len(self._targets) >= MAX_ADDRESSES:
                return None
            self._targets[key] = (client, source)
        return key

    def collect(self, until_s: float, *, discover: bool = True, guess: bool = True) -> tuple[Round, bool]:
        """Observe all addresses. Return the round, and whether it finished before `elapsed_s` reached `until_s`.

        `discover` adds the addresses that the servers list, and `guess` adds the same API port on the members' hosts.
        """
        tasks = ParallelTasks()
        observations: dict[str, Observation] = {}
        port_states: dict[str, Reachability] = {}

        def observe(key: str | None) -> None:
            if key is not None:
                tasks.start(("observe", key), partial(observe_and_discover, key))

        def probe(raft_address: str) -> None:
            tasks.start(("probe", raft_address), partial(probe_and_locate, raft_address))

        def probe_and_locate(raft_address: str) -> None:
            port_states[raft_address] = (
                Reachability.SILENT if raft_address in self.paused else ports.probe_port(raft_address)
            )
            if port_states[raft_address] is Reachability.OK and raft_address not in self._located:
                api_address = self.observer.locate_api(raft_address)
                if api_address:
                    self._located.add(raft_address)
                observe(self.add(api_address, Source.LISTED))

        def observe_and_discover(key: str) -> None:
            observation = observations[key] = self._observe(*self._targets[key])
            members = [*observation.known_members, *(peer.member for peer in observation.neighbors if peer.alive)]
            if observation.status and not members:  # A new raftsim server may advertise a wrong address.
                members.append(Member(address=observation.raft_address))
            for member in members if discover else ():
                if not lists_remote_loopback(observation, member):
                    observe(self.add(member.api_address, Source.LISTED))
                if member.address and len(self._raft_addresses) < MAX_ADDRESSES:
                    self._raft_addresses.add(member.address)
                    probe(member.address)
            if guess and self.observer.guesses_api_addresses:
                for address in guess_api_addresses(observation, members):
                    observe(self.add(address, Source.GUESSED))

        for raft_address in list(self._raft_addresses):
            probe(raft_address)
        for key in list(self._targets):
            observe(key)
        finished = tasks.wait(self._started + until_s)
        with self._lock:
            targets = dict(self._targets)
        results = [
            observations.get(key) or self._timed_out(client, source)
            for key, (client, source) in targets.items()
            if key in observations or source is Source.GIVEN
        ]
        return Round(observations=tuple(results), ports=dict(port_states)), finished

    def _observe(self, client: Client, source: Source) -> Observation:
        at_s = self.elapsed_s
        failed = partial(Observation, address=client.address)
        if client.address in self.paused:
            return failed(source=source, at_s=at_s, reach=Reachability.SILENT, error=f"{client.address} is paused")
        try:
            may_get_token = self._confirm_product(client)
            session = ServerSession(client, self._token, given=source is Source.GIVEN, known=self._known)
            if not may_get_token:
                session.withhold_token()
            observation = self.observer.observe(session)
        except ApiError as error:
            is_not_http = isinstance(error.__cause__, HTTPException | ConnectionResetError)
            message = f"{error}. {_NOT_HTTP}" if is_not_http else str(error)
            observation = failed(reach=_reachability_after(error, client), error=message, hint=error.hint)
        except NotThisProduct as error:
            observation = failed(reach=Reachability.INVALID, error=f"{client.address} {error}", hint=error.hint)
        except MALFORMED as error:
            observation = failed(
                reach=Reachability.INVALID, error=f"{client.address} sent a malformed response: {error!r}"
            )
        if source is Source.GIVEN:
            members = (*observation.known_members, *(peer.member for peer in observation.neighbors))
            self._known.update({observation.cluster_id, observation.leader or "", *(one.address for one in members)})
            self._known.update(member.id for member in members)
        return replace(observation, source=source, at_s=at_s)

    def _confirm_product(self, client: Client) -> bool:
        """Return False unless a given address identifies as a product that uses the token. Raises ApiError."""
        if client in self._unconfirmed and client.headers:
            if not shares_credentials(client.within(REQUEST_TIMEOUT_S), self._product):
                return False
            self._unconfirmed.discard(client)
        return True

    def _timed_out(self, client: Client, source: Source) -> Observation:
        error = f"the requests to {client.address} didn't finish in time"
        return Observation(address=client.address, source=source, reach=Reachability.UNKNOWN, error=error)


def lists_remote_loopback(observation: Observation, member: Member) -> bool:
    """Return whether a member on another machine advertises an API address that would lead to this machine."""
    is_remote = not _is_loopback(observation.address) and not _is_loopback(member.address)
    return is_remote and _is_loopback(member.api_address)


def _is_loopback(address: str) -> bool:
    host = host_in(address)
    return host in ("localhost", "::1", "::", "0.0.0.0") or host.startswith("127.")


def guess_api_addresses(observation: Observation, members: Iterable[Member]) -> list[str]:
    """Return the API addresses that the other servers have if they're configured like the one that was observed.

    There are no guesses if this machine can't reach that server's own Raft address, because the cluster's addresses may
    mean something else here, for example at the end of a tunnel.
    """
    url = urlsplit(observation.address)
    addresses = {member.address for member in members if member.address}
    on_same_host = [address for address in addresses if host_in(address) == url.hostname]
    own_address = observation.raft_address or (on_same_host[0] if len(on_same_host) == 1 else "")
    if not own_address or url.scheme not in _DEFAULT_PORTS:
        return []
    if host_in(own_address) != url.hostname and ports.probe_port(own_address) is not Reachability.OK:
        return []
    raft_port = own_address.rpartition(":")[2]
    hosts = {host_in(address) for address in addresses - {own_address} if address.endswith(f":{raft_port}")}
    api_port = url.port or _DEFAULT_PORTS[url.scheme]
    return [f"{url.scheme}://{join_address(host, api_port)}" for host in sorted(hosts) if host]


def _reachability_after(error: ApiError, client: Client) -> Reachability:
    """Classify the failure of the first request to a server."""
    cause = error.__cause__
    if isinstance(cause, TimeoutError):
        url = urlsplit(client.address)
        port = url.port or _DEFAULT_PORTS.get(url.scheme)
        return ports.classify_timeout(url.hostname, port) if url.hostname and port else Reachability.UNREACHABLE
    if error.status or type(cause).__module__ == "ssl":  # importing ssl would slow down every run
        return Reachability.TLS
    return ports.classify_failure(cause)
