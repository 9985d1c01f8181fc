"""Limit the bandwidth toward one server with `tc`, on the loopback device of a private network namespace.

The limit applies between each sender and the relay, so the sender's own socket sees the bottleneck.
"""

import json
import subprocess

from benchmarks.systems import BenchmarkError
from raftsim.network.addresses import LOOPBACK

FOLLOWER_HOST = "127.0.0.3"  # the relay's source address for connections that the follower opened
_MTU = 1500
_QUEUE_MS = 100
_BURST_S = 0.01


def set_up_loopback() -> None:
    """Bring up the loopback device. Raises BenchmarkError unless the network namespace is new."""
    devices = json.loads(_run("ip -json link show"))
    if [device["ifname"] for device in devices] != ["lo"] or "UP" in devices[0]["flags"]:
        raise BenchmarkError("a trial needs a new network namespace that has only a loopback device")
    _run(f"ip link set lo mtu {_MTU} up")


def limit_bandwidth(port: int, bytes_per_s: float) -> None:
    """Send all peer traffic for the follower that advertises `port` through one queue."""
    burst = max(3 * _MTU, round(bytes_per_s * _BURST_S))
    # HTB only classifies. Packets that match no filter bypass it.
    _run("tc qdisc add dev lo root handle 1: htb")
    _run("tc class add dev lo parent 1: classid 1:1 htb rate 100gbit quantum 60000")
    _run(f"tc qdisc add dev lo parent 1:1 tbf rate {bytes_per_s:.0f}bps burst {burst} latency {_QUEUE_MS}ms")
    for match in (f"match ip dst {LOOPBACK} match ip dport {port} 0xffff", f"match ip dst {FOLLOWER_HOST}"):
        _run(f"tc filter add dev lo parent 1: protocol ip prio 1 u32 {match} flowid 1:1")


def sent_bytes() -> int:
    """Return the number of bytes that have crossed the limited link, including packet headers."""
    queues = json.loads(_run("tc -json -statistics qdisc show dev lo"))
    return next(int(queue["bytes"]) for queue in queues if queue["kind"] == "tbf")


def _run(command: str) -> str:
    result = subprocess.run(command.split(), capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise BenchmarkError(f"'{command}' failed: {result.stderr.strip()}")
    return result.stdout
