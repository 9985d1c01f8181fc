"""Sends one discovery request to the RPC port of a server that isn't a peer, and returns the response."""

from __future__ import annotations

import asyncio
import socket
from dataclasses import replace
from typing import Final

from raftsim.network import peer_streams
from raftsim.network.addresses import GOSSIP_PORT, RPC_PORT, endpoint, has_name
from raftsim.network.peer_streams import FrameReader, demand_certificate
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, decode_answer, encode_knock
from raftsim.network.wire.frames import MAX_FIRST_BYTES
from raftsim.server.discovery import MAX_MET

CONNECT_S: Final = 5.0
ANSWER_S: Final = 25.0  # a membership change waits for a leader and for other changes


async def addresses_of(address: str) -> list[str]:
    """The addresses that `host:port` has now. Raises socket.gaierror, and ValueError for an invalid address."""
    if not has_name(address):
        return [address]
    host, port = endpoint(address)
    found = await asyncio.to_thread(socket.getaddrinfo, host, port, type=socket.SOCK_STREAM)
    hosts = {f"[{place[0]}]" if family == socket.AF_INET6 else place[0] for family, _, _, _, place in found}
    return sorted(f"{host}:{port}" for host in hosts)[: 2 * MAX_MET]


async def ask_server(
    address: str, question: DiscoveryRequest, tls: TlsPorts | None, key: ClusterKey = NO_KEY
) -> Answer:
    """Ask the server at `address` (`host:port`), over TLS if `tls` is given. Both must have the same `key`.

    If nothing listens at the usual port of Nomad's gossip, the usual RPC port of that host is asked. Raises OSError
    when the server cannot be reached (also TimeoutError), ProtocolViolation for an invalid answer, and ValueError for
    an invalid address.
    """
    host, port = endpoint(address)
    try:
        return await _ask(host, port, question, tls, key)
    except ConnectionRefusedError:
        if port != GOSSIP_PORT:
            raise
        return await _ask(host, RPC_PORT, question, tls, key)


async def _ask(host: str, port: int, question: DiscoveryRequest, tls: TlsPorts | None, key: ClusterKey) -> Answer:
    async with asyncio.timeout(CONNECT_S):
        reader, writer = await peer_streams.dial(host, port, tls, any_region=True)
    try:
        asked = encode_knock(replace(question, nonce=key.nonce()))
        async with asyncio.timeout(ANSWER_S):
            answer = decode_answer(await peer_streams.ask(FrameReader(reader, MAX_FIRST_BYTES), writer, asked, key))
        demand_certificate(writer.transport, tls, writer.write, answer.view.region)
        return answer
    finally:
        writer.transport.abort()
