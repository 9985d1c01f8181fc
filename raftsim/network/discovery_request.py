"""Sends one discovery request to the RPC port of a server that isn't a peer, and returns the response."""

import asyncio
from dataclasses import replace
from typing import Final

from raftsim.network import peer_streams
from raftsim.network.addresses import GOSSIP_PORT, RPC_PORT, endpoint, has_name, join_address
from raftsim.network.dialer import Dialer
from raftsim.network.peer_streams import FrameReader, require_certificate
from raftsim.network.resolver import Resolver
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest, decode_answer, encode_discovery
from raftsim.network.wire.frames import MAX_FIRST_BYTES
from raftsim.server.discovery_view import MAX_INITIAL_SERVERS

CONNECT_S: Final = 5.0  # After this long, the server is considered unreachable.
ANSWER_S: Final = 25.0  # Long enough for a membership change to wait for a leader and for earlier changes.


async def addresses_of(address: str, resolver: Resolver) -> list[str]:
    """Resolve `host:port` to its current IP addresses. Raises socket.gaierror, or ValueError if it's invalid."""
    if not has_name(address):
        return [address]
    host, port = endpoint(address)
    ips = await resolver.resolve(host, fresh=True)
    return sorted(join_address(ip, port) for ip in ips)[: 2 * MAX_INITIAL_SERVERS]


async def request_discovery(
    address: str,
    request: DiscoveryRequest,
    tls: TlsPorts | None,
    key: ClusterKey = NO_KEY,
    dialer: Dialer | None = None,
) -> Answer:
    """Send `request` to the server at `address` (`host:port`), over TLS if `tls` is set.

    Both servers must have the same `key`. If the address uses Nomad's default gossip port and nothing is listening
    there, this falls back to the default RPC port on the same host.

    Raises OSError (including TimeoutError) if the server is unreachable, ProtocolViolation if the response is invalid,
    and ValueError if the address is invalid.
    """
    host, port = endpoint(address)
    dialer = dialer or Dialer()
    try:
        return await _request(host, port, request, tls, key, dialer)
    except ConnectionRefusedError:
        if port != GOSSIP_PORT:
            raise
        return await _request(host, RPC_PORT, request, tls, key, dialer)


async def _request(
    host: str, port: int, request: DiscoveryRequest, tls: TlsPorts | None, key: ClusterKey, dialer: Dialer
) -> Answer:
    reader, writer = await peer_streams.dial(host, port, tls, dialer, CONNECT_S, any_region=True)
    try:
        request_frame = encode_discovery(replace(request, nonce=key.nonce()))
        async with asyncio.timeout(ANSWER_S):
            response = decode_answer(
                await peer_streams.exchange(FrameReader(reader, MAX_FIRST_BYTES), writer, request_frame, key)
            )
        require_certificate(writer.transport, tls, writer.write, response.view.region)
        return response
    finally:
        writer.transport.abort()
