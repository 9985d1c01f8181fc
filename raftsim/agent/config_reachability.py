"""Detect settings that are valid on their own but would keep other servers from reaching this one."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from ipaddress import ip_address

from raftsim.agent.config_schema import KEYS
from raftsim.agent.config_sources import Resolved
from raftsim.network.addresses import RPC_PORT, split_address


def unreachable(resolved: Resolved) -> Iterator[str]:
    """Yield a message for each advertised address that other hosts can't connect to."""
    for key in ("advertise.rpc", "advertise.http"):
        said = resolved.said.get(key)
        if said and _is_any(split_address(said.value, 1)[0]):
            why = f"other hosts can't connect to {said.value}"
            yield f"{said.place}: {key}: {why}; specify an address they can reach, or omit this key"


def unlikely(resolved: Resolved) -> Iterator[str]:
    """Yield a warning for each setting that is probably a mistake."""
    from difflib import get_close_matches

    region = resolved.said["region"]
    usual = str(KEYS["region"].default)
    if not region.value.startswith(usual) and get_close_matches(region.value, [usual], 1, 0.8):
        yield f'{region.place}: region: {region.value}: did you mean "{usual}"? Servers in different regions can\'t form a cluster'
    name = resolved.said.get("name")
    port = resolved.said.get("ports.rpc")
    servers = resolved.said.get("raftsim.servers")
    if "advertise.rpc" in resolved.said or port is None or servers is None:
        return
    own_name = name.value if name else socket.gethostname()
    for server in servers.value:
        if server.get("name") == own_name and port.value not in {0, split_address(server["address"], RPC_PORT)[1]}:
            listens = f"raftsim.servers lists this server as {server['address']}, but ports.rpc is {port.value}"
            yield f"{servers.place}: {listens}; if that port is forwarded, set advertise.rpc"


def _is_any(host: str) -> bool:
    try:
        return ip_address(host).is_unspecified
    except ValueError:
        return False
