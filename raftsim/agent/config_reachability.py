"""Detect settings that are valid on their own but would keep other servers from reaching this one."""

import socket
from collections.abc import Iterator
from difflib import get_close_matches
from ipaddress import ip_address

from raftsim.agent.config_schema import KEYS
from raftsim.agent.config_sources import Resolved
from raftsim.network.addresses import RPC_PORT, split_address


def unreachable_addresses(resolved: Resolved) -> Iterator[str]:
    """Yield a message for each advertised address that other hosts can't connect to."""
    for key in ("advertise.rpc", "advertise.http"):
        setting = resolved.values.get(key)
        if setting and is_wildcard(split_address(setting.value, 1)[0]):
            problem = f"other hosts can't connect to {setting.value}"
            yield f"{setting.place}: {key}: {problem}; specify an address they can reach, or omit this key"


def likely_mistakes(resolved: Resolved) -> Iterator[str]:
    """Yield a warning for each setting that is probably a mistake."""
    region = resolved.values["region"]
    default_region = str(KEYS["region"].default)
    if not region.value.startswith(default_region) and get_close_matches(region.value, [default_region], 1, 0.8):
        hint = f'did you mean "{default_region}"?'
        yield f"{region.place}: region: {region.value}: {hint} Servers in different regions can't form a cluster"
    name = resolved.values.get("name")
    port = resolved.values.get("ports.rpc")
    servers = resolved.values.get("raftsim.servers")
    if "advertise.rpc" in resolved.values or port is None or servers is None:
        return
    own_name = name.value if name else socket.gethostname()
    for server in servers.value:
        if server.get("name") == own_name and port.value not in {0, split_address(server["address"], RPC_PORT)[1]}:
            mismatch = f"raftsim.servers lists this server as {server['address']}, but ports.rpc is {port.value}"
            yield f"{servers.place}: {mismatch}; if that port is forwarded, set advertise.rpc"


def is_wildcard(host: str) -> bool:
    try:
        return ip_address(host).is_unspecified
    except ValueError:
        return False
