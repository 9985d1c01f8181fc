"""A trial's private network: one address per server, and firewall rules between them.

Every address exists only on the loopback device of the trial's network namespace. Concurrent trials can therefore use
the same addresses and the products' default ports.
"""

import os
import socket
import subprocess

from tests.trials.waiting import SetupError

MAX_SERVERS = 20
SUBNET = "10.77.0.0/24"
OPERATOR_IP = "10.77.0.1"
HARNESS_IP = "10.77.0.2"  # The source of the harness's requests, which a firewall around the operator doesn't affect.
_OPERATOR_TABLE = 60999
_DROPPED_CLASS = "1:1"
_THROTTLED_CLASS = "1:2"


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
        *(f"address add {ip}/32 dev lo" for ip in [OPERATOR_IP, HARNESS_IP, *all_server_ips()]),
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
        f"class add dev lo parent 1: classid {_DROPPED_CLASS} htb rate 1gbit quantum 60000",
        f"qdisc add dev lo parent {_DROPPED_CLASS} blackhole",
        f"class add dev lo parent 1: classid {_THROTTLED_CLASS} htb rate 128kbit quantum 60000",
    )


def set_source_address(uid: int, ip: str) -> None:
    _run_batch("ip", f"route replace local {SUBNET} dev lo src {ip} table {uid}")


def drop(source: str, target: str, port: int | None = None) -> None:
    """Silently drop packets from `source` to `target`, as a firewall does."""
    _classify(source, target, _DROPPED_CLASS, "" if port is None else f"match ip dport {port} 0xffff")


def drop_large(source: str, target: str) -> None:
    """Drop packets of 2,048 bytes or more, as a link with too small an MTU does."""
    # A filter can't compare numbers, so test each high bit of the IP header's length field.
    for bit in range(11, 16):
        _classify(source, target, _DROPPED_CLASS, f"match u16 {1 << bit:#x} {1 << bit:#x} at 2")


def drop_some(source: str, target: str) -> None:
    """Drop a quarter of the packets, chosen by the IP header's checksum. Some kernels don't have netem."""
    _classify(source, target, _DROPPED_CLASS, "match u16 0 0x3 at 10")


def throttle(source: str, target: str) -> None:
    """Send packets through a 128 kbit/s link, which all throttled traffic shares."""
    _classify(source, target, _THROTTLED_CLASS)


def heal() -> None:
    """Remove every rule that drops or throttles packets."""
    _run_batch("tc", "filter del dev lo parent 1:")


def _classify(source: str, target: str, traffic_class: str, condition: str = "") -> None:
    match = f"match ip src {source} match ip dst {target} {condition}"
    _run_batch("tc", f"filter add dev lo parent 1: protocol ip prio 1 u32 {match} flowid {traffic_class}")


def _run_batch(program: str, *commands: str) -> None:
    script = "".join(f"{command}\n" for command in commands)
    result = subprocess.run([program, "-batch", "-"], input=script, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise SetupError(f"{program} failed: {result.stderr.strip()}")
