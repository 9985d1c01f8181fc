"""A trial's private network: one address per server, and firewall rules between them.

Every address exists only on the loopback device of the trial's network namespace. Concurrent trials can therefore use
the same addresses and the products' default ports.
"""

from __future__ import annotations

import os
import socket
import subprocess

from tests.trials.waiting import SetupError

MAX_SERVERS = 20
SUBNET = "10.77.0.0/24"
OPERATOR_IP = "10.77.0.1"
_OPERATOR_TABLE = 60999


def server_ip(index: int) -> str:
    return f"10.77.0.{11 + index}"


def moved_ip(index: int) -> str:
    return f"10.77.0.{111 + index}"


def server_uid(index: int) -> int:
    """Return the server's user ID, which selects its source address and makes file permissions apply."""
    return 61000 + index


def all_server_ips() -> list[str]:
    return [address(index) for address in (server_ip, moved_ip) for index in range(MAX_SERVERS)]


def set_up() -> None:
    """Configure the network namespace. Raises SetupError if this process isn't isolated."""
    devices = [name for _, name in socket.if_nameindex()]
    if os.getpid() != 1 or devices != ["lo"]:
        raise SetupError("a trial needs private PID and network namespaces, with only a loopback device")
    uids = [server_uid(index) for index in range(MAX_SERVERS)]
    _run_batch(
        "ip",
        "link set lo up",
        *(f"address add {ip}/32 dev lo" for ip in [OPERATOR_IP, *all_server_ips()]),
        # The per-user tables must come before the local table, which would pick the destination as the source.
        "rule add pref 100 lookup local",
        "rule del pref 0",
        f"route add local {SUBNET} dev lo src {OPERATOR_IP} table {_OPERATOR_TABLE}",
        f"rule add pref 10 uidrange 0-0 lookup {_OPERATOR_TABLE}",
        *(f"rule add pref 10 uidrange {uid}-{uid} lookup {uid}" for uid in uids),
    )
    _run_batch(
        "tc",
        "qdisc add dev lo root handle 1: htb",
        "class add dev lo parent 1: classid 1:1 htb rate 1gbit quantum 60000",
        "qdisc add dev lo parent 1:1 blackhole",
    )


def set_source_address(uid: int, ip: str) -> None:
    _run_batch("ip", f"route replace local {SUBNET} dev lo src {ip} table {uid}")


def drop(source: str, target: str, port: int | None = None) -> None:
    """Silently drop packets from `source` to `target`, as a firewall does."""
    match = f"match ip src {source} match ip dst {target}"
    if port is not None:
        match += f" match ip dport {port} 0xffff"
    _run_batch("tc", f"filter add dev lo parent 1: protocol ip prio 1 u32 {match} flowid 1:1")


def heal() -> None:
    """Remove every rule that `drop` added."""
    _run_batch("tc", "filter del dev lo parent 1:")


def _run_batch(program: str, *commands: str) -> None:
    script = "".join(f"{command}\n" for command in commands)
    result = subprocess.run([program, "-batch", "-"], input=script, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise SetupError(f"{program} failed: {result.stderr.strip()}")
