"""A private LAN. Each host has a network namespace, and a bridge in another namespace joins them.

There's no route out, and nothing changes in the namespace of the test itself.
"""

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

_BURST_BYTES = 8000


class Namespace:
    """A new network namespace, which lasts until `cleanup` closes."""

    def __init__(self, cleanup: ExitStack) -> None:
        # `cat` holds the namespace, and exits when its input closes.
        command = ["unshare", "--net", "sh", "-c", "echo && exec cat"]
        holder = cleanup.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert holder.stdout is not None
        assert holder.stdout.readline(), "can't create a network namespace"
        self.pid = holder.pid

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Put the sockets and processes that this thread creates during the block in this namespace."""
        with open("/proc/thread-self/ns/net", "rb") as original, open(f"/proc/{self.pid}/ns/net", "rb") as namespace:
            os.setns(namespace, os.CLONE_NEWNET)
            try:
                yield
            finally:
                os.setns(original, os.CLONE_NEWNET)

    def run(self, command: str) -> str:
        with self.entered():
            return subprocess.check_output(command.split(), text=True)


class Host(Namespace):
    """A host with one link to the switch."""

    def __init__(self, cleanup: ExitStack, switch: Namespace, number: int) -> None:
        super().__init__(cleanup)
        self.ip = f"192.0.2.{number}"
        self.mac = f"02:00:00:00:00:{number:02x}"
        self._switch = switch
        self._port = f"port{number}"
        switch.run(f"ip link add name {self._port} up type veth peer name eth0 address {self.mac} netns {self.pid}")
        self.run(f"ip address add {self.ip}/24 dev eth0")
        self.run("ip link set eth0 up")
        self.run("ip link set lo up")
        self.heal()

    def isolate(self) -> None:
        """Silently drop all packets to and from this host."""
        self._switch.run(f"ip link set {self._port} nomaster")

    def heal(self) -> None:
        self._switch.run(f"ip link set {self._port} master lan")

    def limit_downlink(self, mbit: int, *, after_bytes: int = _BURST_BYTES) -> None:
        """Limit the traffic to this host. About `after_bytes` more bytes still pass at full speed."""
        self._switch.run(_limit_command(self._port, mbit, after_bytes))

    def limit_uplink(self, mbit: int) -> None:
        self.run(_limit_command("eth0", mbit, _BURST_BYTES))

    def received_bytes(self) -> int:
        """Return the number of bytes that have arrived from the LAN, including packet headers."""
        (device,) = json.loads(self.run("ip -json -statistics link show eth0"))
        return int(device["stats64"]["rx"]["bytes"])

    def reset_connections(self, other: Host) -> int:
        """Reset this host's TCP connections with `other`, and return how many there were."""
        return len(self.run(f"ss --kill --tcp --numeric --no-header state established dst {other.ip}").splitlines())


def _limit_command(device: str, mbit: int, burst_bytes: int) -> str:
    queue_bytes = mbit * 1_000_000 // 8 // 10  # 100 ms
    # The peak rate's MTU splits offloaded segments, which wouldn't fit in the queue.
    options = f"rate {mbit}mbit burst {burst_bytes} limit {queue_bytes} peakrate 10gbit mtu {_BURST_BYTES}"
    return f"tc qdisc add dev {device} root tbf {options}"


class Lan:
    def __init__(self, cleanup: ExitStack) -> None:
        self._cleanup = cleanup
        self._hosts: list[Host] = []
        self._switch = Namespace(cleanup)
        self._switch.run("ip link add name lan up type bridge")

    def add_host(self) -> Host:
        host = Host(self._cleanup, self._switch, len(self._hosts) + 1)
        for other in self._hosts:  # With fixed neighbors, a partition causes no "host unreachable" errors.
            host.run(f"ip neighbor replace {other.ip} lladdr {other.mac} dev eth0")
            other.run(f"ip neighbor replace {host.ip} lladdr {host.mac} dev eth0")
        self._hosts.append(host)
        return host
