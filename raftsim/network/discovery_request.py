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
ANSWER_S: Final = 25.0  # allows for a membership change that waits for a leader and for other changes


async def addresses_of(address: str) -> list[str]:
    """Resolve `host:port` to its current IP addresses. Raises socket.gaierror, or ValueError if it's invalid."""
    if not has_name(address):
        return [address]
    host, port = endpoint(address)
    found = await asyncio.to_thread(socket.getaddrinfo, host, port, type=socket.SOCK_STREAM)
    hosts = {f"[{place[0]}]" if family == socket.AF_INET6 else place[0] for family, _, _, _, place in found}
    return sorted(f"{host}:{port}" for host in hosts)[: 2 * MAX_MET]


async def ask_server(
    address: str, question: DiscoveryRequest, tls: TlsPorts | None, key: ClusterKey = NO_KEY
) -> Answer:
    """Send `request` to the server at `address` (`host:port`), over TLS if `tls` is set.

    Both servers must have the same `key`. If the address uses Nomad's default gossip port and nothing is listening
    there, this falls back to the default RPC port on the same host.

    Raises OSError (including TimeoutError) if the server is unreachable, ProtocolViolation if the response is invalid,
    and ValueError if the address is invalid.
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
