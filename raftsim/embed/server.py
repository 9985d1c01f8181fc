"""The interface through which a program uses its embedded server."""

import asyncio
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Final

from raftsim.agent.agent import Agent
from raftsim.client.channel import CLOSED
from raftsim.client.client import Client
from raftsim.client.errors import Refused, Unknown
from raftsim.embed.arguments import parse_address
from raftsim.embed.leadership import Leadership
from raftsim.embed.local_channel import LocalChannel
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.raft.roles import VOTER
from raftsim.replicated.calls import Call, RemoteMethod
from raftsim.server import requests
from raftsim.server.requests import (
    OK,
    UNKNOWN,
    ChangeMembership,
    Join,
    Outcome,
    Query,
    ReadMembership,
    RemovePeer,
    Request,
    TransferLeadership,
)

# Retrying after one of these reasons would give the same outcome.
_FINAL: Final = (requests.INVALID, requests.NOT_FOUND, requests.LAST_VOTER, requests.NOT_A_VOTER, CLOSED)


@dataclass(frozen=True, slots=True)
class Configuration:
    """A Raft configuration, in which each server is identified by its address.

    `index` is the configuration's log index, and `committed` is whether that entry is committed.
    """

    voters: tuple[str, ...]
    non_voters: tuple[str, ...]
    index: int
    committed: bool


class EmbeddedServer:
    """A running server, as provided by `serve`.

    Requests work on any member, because a follower forwards them to the leader. They're retried for up to `timeout_s`,
    for example while there's no leader. A request that had no effect raises `raftsim.client.Refused`. A request that
    may have taken effect raises `raftsim.client.Unknown`. A canceled request may also still take effect.
    """

    def __init__(
        self, address: str, agent: Agent, channel: LocalChannel, client: Client, leadership: Leadership
    ) -> None:
        self._leadership = leadership
        self._address = address
        self._agent = agent
        self._channel = channel
        self._client = client

    @property
    def address(self) -> str:
        """This server's address in the Raft configuration."""
        return self._address

    @property
    def leader(self) -> str | None:
        """The leader's address as far as this server knows, or None. It can be out of date, so it isn't a lock."""
        return self._agent.node.leader_address or None

    @property
    def is_leader(self) -> bool:
        """Whether this server is the leader, as far as it knows."""
        return self._leadership.term is not None

    @property
    def commit_index(self) -> int:
        """The highest log index that this server knows to be committed."""
        return self._agent.node.commit_index

    async def call[**P, R](self, method: RemoteMethod[P, R], /, *args: P.args, **kwargs: P.kwargs) -> R:
        """Call a command or query of a `Replicated` class, as in `call(Bank.balance, "alice")`.

        Returns the method's result, or raises its declared exception.
        """
        return await self._client.send(Call(method, *args, **kwargs))

    async def send[R](self, call: Call[R], *, stale: bool = False) -> R:
        """Like `call`, but a query can be `stale`."""
        return await self._client.send(call, stale=stale)

    async def command(self, data: bytes) -> Any:
        """Replicate a command, and return the result of the state machine's `apply` method.

        The command is applied only once, even if it has to be resent after a failover.
        """
        return await self._client.command(data)

    async def query(self, query: tuple[Any, ...], *, stale: bool = False, after: int | None = None) -> Any:
        """Return the result of the state machine's `query` method.

        The read is linearizable by default. With `stale=True`, this server responds without contacting the leader. If
        you pass `after`, the server waits up to a minute for the result's "index" to exceed it.
        """
        return await self._client.query(query, stale=stale, after=after)

    async def wait_for_leadership(self) -> int:
        """Wait until this server is the leader, and return a fencing token. Raises Refused if the server stops first.

        The token is the term, plus the cluster's index offset after a restore or a recovery.
        """
        return await self._leadership.gained()

    async def wait_for_leadership_loss(self) -> None:
        """Wait until this server's term as the leader ends. Returns immediately if it isn't the leader."""
        await self._leadership.lost()

    def leadership(self) -> AbstractAsyncContextManager[int]:
        """Run an `async with` block while this server is the leader.

        The statement waits for leadership and provides the fencing token. If the server steps down or stops, or a
        restore changes the token, the block is canceled and the statement raises LeadershipLost. A leader that's paused
        or isolated notices late, so two servers' blocks can overlap.
        """
        return self._leadership.held()

    async def transfer_leadership(self, address: str | None = None) -> None:
        """Make the leader hand over to the voter at `address`, or to the most up-to-date voter.

        Returns once the old leader has stepped down. Raises ConfigError if `address` isn't a `host:port`.
        """
        if address is not None:
            parse_address("address", address)
        await self._request(TransferLeadership(address=address))

    async def configuration(self, *, stale: bool = False) -> Configuration:
        """Return the leader's latest Raft configuration, or this server's if `stale` is set."""
        membership = ReadMembership.value_of(await self._request(ReadMembership(stale=stale)))
        servers = membership["servers"]
        return Configuration(
            voters=tuple(sorted(server["address"] for server in servers if server["voter"])),
            non_voters=tuple(sorted(server["address"] for server in servers if not server["voter"])),
            index=membership["index"],
            committed=membership["committed"],
        )

    async def add_peer(self, address: str) -> None:
        """Add a server as a non-voter, unless it's already a member.

        Returns once the change is committed. Raises ConfigError if `address` isn't a `host:port`.
        """
        parse_address("address", address)
        await self._request(Join(address, address))

    async def promote_peer(self, address: str) -> None:
        """Wait for a non-voter to catch up, and make it a voter.

        Returns once the change is committed. Raises ConfigError if `address` isn't a `host:port`.
        """
        parse_address("address", address)
        await self._request(ChangeMembership(((VOTER, "", address),)))

    async def remove_peer(self, address: str) -> None:
        """Remove a server from the Raft configuration, without stopping it.

        Returns once the change is committed. Raises ConfigError if `address` isn't a `host:port`.
        """
        parse_address("address", address)
        await self._request(RemovePeer(address=address))

    async def snapshot(self) -> int:
        """Save a snapshot on this server, and return its log index once it's durable.

        The snapshot covers every command that was acknowledged before this call, so this server never runs those
        commands again. Other servers aren't affected. Raises Refused if there's no leader or the snapshot fails.
        """
        await self._request(Query((AUTOPILOT.name,)))  # A linearizable read waits for this server to catch up.
        outcomes: asyncio.Queue[Outcome] = asyncio.Queue()
        self._agent.request_snapshot(outcomes.put_nowait)
        try:
            async with asyncio.timeout(self._channel.settings.timeout_s):
                outcome = await outcomes.get()
        except TimeoutError:
            raise Unknown("the snapshot isn't durable yet") from None
        if outcome.kind == UNKNOWN:
            raise Unknown(outcome.reason)
        if outcome.kind != OK:
            raise Refused(outcome.reason, outcome.detail)
        return int(outcome.value)

    async def _request(self, request: Request) -> Outcome:
        """Return a request's successful outcome. Sessions don't cover these requests, so only refusals are retried."""
        settings = self._channel.settings
        loop = asyncio.get_running_loop()
        deadline = loop.time() + settings.timeout_s
        backoff_s = settings.retry_min_s
        while (outcome := await self._channel.call(request)).kind != OK:
            if outcome.kind == UNKNOWN:
                raise Unknown(outcome.reason)
            if outcome.reason in _FINAL or loop.time() + backoff_s >= deadline:
                raise Refused(outcome.reason, outcome.detail)
            await asyncio.sleep(backoff_s)
            backoff_s = min(2 * backoff_s, settings.retry_max_s)
        return outcome
