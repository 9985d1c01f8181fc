"""A placeholder server that runs discovery and handles requests until the cluster is known."""

import asyncio
import logging
import secrets
from collections.abc import Callable, Collection, Iterator, Mapping
from random import Random
from typing import Final

from raftsim.agent import ConfigError
from raftsim.agent.config import AgentConfig
from raftsim.agent.contacts import Contacts, log_progress
from raftsim.agent.startup import Action, BootstrapSettings, Startup
from raftsim.machine.base import Machine
from raftsim.network.acceptor import Acceptor
from raftsim.network.clock import LoopClock
from raftsim.network.dialer import Dialer
from raftsim.network.discovery_port import DiscoveryPort
from raftsim.network.tls.ports import TlsPorts
from raftsim.raft.config import Config
from raftsim.raft.log import Restored, SnapshotMeta
from raftsim.raft.output import ChunkRequest, Write
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import Decision
from raftsim.server.node import Node
from raftsim.server.node_view import NodeView
from raftsim.server.peer_messages import PeerInfo, PeerMessage
from raftsim.server.planned_discovery import PlannedDiscovery
from raftsim.server.regions import Regions
from raftsim.server.requests import OK, Outcome, Request

_logger: Final = logging.getLogger("raftsim.agent")


class _NullPorts:
    """A no-op disk and network for a node that has no members."""

    def submit(self, write: Write) -> None:
        raise AssertionError(f"unexpected write by a server that has no cluster: {write}")

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None: ...
    def read_chunk(self, wanted: ChunkRequest, max_bytes: int) -> None: ...
    def probe(self) -> None: ...
    def compact(self, index: int) -> None: ...
    def set_peers(self, addresses: Mapping[str, str]) -> None: ...

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        raise AssertionError(f"unexpected snapshot load by a server that has no cluster: {meta}")

    def send(self, _: PeerMessage) -> bool:
        return False

    def can_overtake(self, _: str) -> bool:
        return False

    def silences(self, _: str) -> bool:
        return False


class WaitingServer(Contacts):
    """A server that doesn't belong to a cluster yet.

    `met` lists the servers contacted at an operator's request. `incarnation` is the reserved one, if any.
    """

    def __init__(
        self,
        config: AgentConfig,
        info: PeerInfo,
        machine: Machine,
        regions: Regions,
        tls: TlsPorts | None,
        settings: BootstrapSettings,
        startup: Startup,
        dialer: Dialer,
        acceptor: Acceptor,
        incarnation: int = 0,
    ) -> None:
        super().__init__(dialer)
        self.met: list[str] = []
        self._config = config
        self._contacts = startup.contacts
        self._clock = LoopClock()
        null_ports = _NullPorts()
        self._node = Node(
            info,
            Restored(),
            machine,
            disk=null_ports,
            network=null_ports,
            clock=self._clock,
            rng=Random(),
            settings=config.settings,
            node_settings=config.node_settings,
            history_id="",  # it has no history yet, and never registers a session
        )
        is_sole = startup.action is Action.SEARCH and settings.plan is not None and len(settings.plan.servers) == 1
        self.listen_s = settings.wait_s if is_sole else 0.0
        self._discovery = _discovery_for(info, settings, startup, regions, incarnation, is_listening=self.listen_s > 0)
        self.node = NodeView(self._node, self._discovery)
        self._has_plan = settings.plan is not None
        # In Raft protocol 3, a wiped server has a new ID unless `raftsim.servers` specifies it, so it has to ask.
        self._waits_to_be_added = (
            self._has_plan and (bool(config.servers) or not is_sole)
        ) or startup.action is Action.JOIN
        self._max_tries = _max_discovery_tries(config, info, settings.plan)
        # With a plan, `log_progress` reports every change, so the periodic reports would only repeat it.
        self._on_progress: Callable[[str], None] = _logger.debug if self._has_plan else _logger.info
        self._port = DiscoveryPort(
            self._discovery, config.retry_interval_s, self._report, tls, regions, config.key, dialer, acceptor
        )

    @property
    def members_to_join(self) -> list[str]:
        """The cluster members that discovery found, unless this server may join only through `retry_join`."""
        return [] if self._waits_to_be_added else self._discovery.found_members

    async def start(self) -> None:
        """Raises OSError with a user-facing message if the port can't be opened."""
        await self._port.listen(self._config.rpc_bind)
        self._clock.start(self._node.turn)
        self._node.start()
        if self._has_plan:
            self.run(log_progress(lambda: self._discovery.waits_for))
        if self.listen_s:
            self.run(self._listen())

    async def _listen(self) -> None:
        await asyncio.sleep(self.listen_s)
        assert isinstance(self._discovery, PlannedDiscovery)
        self._port.update(self._discovery.listened)

    async def stop(self) -> None:
        await self.cancel()
        await self._port.close()
        self._clock.stop()
        self._node.stop()

    def hand_over(self, submit: Callable[[Request, Callable[[Outcome], None]], None]) -> None:
        """Forward the pending requests to `submit`, the new member's `client_request` method."""
        for job in self._node.router.jobs.withdraw():
            submit(job.request, job.done)

    async def leave(self) -> Outcome:
        return Outcome(OK)

    async def decide(self, on_progress: Callable[[str], None] | None) -> Decision:
        """Wait until the cluster is known, and return the decision.

        `on_progress` is called with a message for each attempt. If it's None, the messages are logged instead.

        Raises ConfigError after `retry_max` attempts, or if the cluster isn't the configured one.
        """
        config = self._config
        self._on_progress = on_progress or self._on_progress
        decision = await self._port.run(self._max_tries)
        if decision is None:
            attempts = "attempt" if config.retry_max == 1 else "attempts"
            raise ConfigError(f"gave up after {config.retry_max} {attempts}: {self._discovery.waits_for}")
        if config.cluster_id not in ("", decision.cluster_id):
            raise ConfigError(
                f"the servers in retry_join belong to cluster {decision.cluster_id!r}, not {config.cluster_id!r}"
            )
        if decision.first is not None and len(decision.first.servers) == 1 and self._contacts:
            _logger.warning(
                "found no cluster at %s, so this server is bootstrapping a new one. If it has lost the data of an "
                "existing cluster, stop it, move its data directory aside, and restart it once that cluster is up",
                ", ".join(self._contacts),
            )
        if decision.first is None and (self._has_plan or config.bootstrap_expect):
            _logger.warning(
                "this server has no data, so it's joining the existing cluster %r as a non-voter. That's expected "
                "if you're adding or replacing a server. If you meant to bootstrap a new cluster, stop all servers, "
                "move every data directory away, and start them again",
                decision.cluster_id,
            )
        return decision

    def _report(self, text: str) -> None:
        self._on_progress(text)

    async def contact(self, address: str) -> str:
        refusal = await self._port.query(address)
        if not refusal:
            self.met.append(address)
        return refusal

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        self._node.request(request, done)

    def request_snapshot(self, done: Callable[[Outcome], None]) -> None:
        self._node.request_snapshot(done)

    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None:
        self._node.clients_gone(waited)


def _discovery_for(
    info: PeerInfo,
    settings: BootstrapSettings,
    startup: Startup,
    regions: Regions,
    incarnation: int,
    *,
    is_listening: bool,
) -> Discovery:
    regional = (regions.mine,)
    process = secrets.token_hex(8)
    contacts, cluster_id = startup.contacts, settings.cluster_id
    if startup.action is Action.JOIN:
        return Discovery(info, 0, (), regional, process, contacts=contacts, configured_id=cluster_id, only_joins=True)
    if settings.plan is not None:
        return PlannedDiscovery(
            info,
            settings.plan,
            regional,
            process,
            contacts=contacts,
            configured_id=cluster_id,
            incarnation=incarnation,
            is_listening=is_listening,
        )
    listed = settings.retry_join
    further = set(contacts) - set(listed)
    return Discovery(
        info,
        settings.expect,
        listed,
        regional,
        process,
        contacts=further,
        configured_id=cluster_id,
        incarnation=incarnation,
    )


def _max_discovery_tries(config: AgentConfig, info: PeerInfo, plan: Config | None) -> int:
    """Return the maximum number of discovery attempts, or 0 for no limit."""
    if not config.retry_join:
        return 0
    if plan is None:
        return config.retry_max
    # `retry_max` applies to the addresses in `retry_join`, but this server queries the addresses in its plan.
    are_same = {info.address, *config.retry_join} == {server.address for server in plan.servers}
    return config.retry_max if are_same else 0
