"""A simulated process's sockets, which connect `virtual/sockets.py` to its host's TCP."""

import errno
import socket
from collections.abc import Callable
from enum import IntEnum
from random import Random
from typing import Any

from raftsim.agent_sim.tcp import ANY_IP, End, Interface
from raftsim.network.addresses import has_name, join_address
from raftsim.virtual.isolation import refusal
from raftsim.virtual.sockets import Address, Network, TcpSocket


class TcpOption(IntEnum):
    """The options that a simulated host supports on every system, with their Linux numbers."""

    TCP_KEEPIDLE = 4
    TCP_USER_TIMEOUT = 18


def is_hostname(host: str) -> bool:
    return has_name(join_address(host, 0))


class ProcessSockets(Network):
    """The sockets of one process. `wake` is called when a watched socket may be ready."""

    def __init__(self, interface: Interface, rng: Random, wake: Callable[[], None]) -> None:
        super().__init__(interface, {}, rng)
        self.open.clear()  # A process doesn't inherit the sockets that outlived earlier runs.
        self.local_ip = interface.ip
        self.timeline = interface.subnet.timeline
        self.wake = wake
        self.accept_errors: list[OSError] = []  # what the next calls to `accept` raise

    def resolve(self, host: str | bytes | None) -> str:
        ip = host.decode() if isinstance(host, bytes) else host or ANY_IP
        if is_hostname(ip):
            raise refusal(f"a blocking lookup of {ip}", "it would stall the process's event loop")
        return ip

    def name(self, address: Address) -> str:
        return address[0]

    def close(self) -> None:
        """Close the ports and connections, as the kernel does when a process exits."""
        for sock in list(self.open.values()):
            sock.disconnect()

    def reset_connections(self) -> None:
        for sock in list(self.open.values()):
            assert isinstance(sock, _Socket)
            sock.reset()

    def count_accepted(self, port: int) -> int:
        """Return how many connections the process has accepted on `port` and not yet closed."""
        accepted = [sock for sock in self.open.values() if isinstance(sock, _Socket) and sock.is_accepted]
        return sum(sock.getsockname()[1] == port for sock in accepted)

    def _allocate(self) -> TcpSocket:
        return _Socket.__new__(_Socket)


class _Socket(TcpSocket):
    _network: ProcessSockets
    is_accepted = False

    def accept(self) -> tuple[socket.socket, Address]:
        if self._network.accept_errors:
            raise self._network.accept_errors.pop(0)
        accepted, address = super().accept()
        assert isinstance(accepted, _Socket)
        accepted.is_accepted = True
        return accepted, address

    def setsockopt(self, *arguments: Any) -> None:
        level, option, value = arguments
        if level != socket.IPPROTO_TCP or not isinstance(self._end, End):
            return
        if option == TcpOption.TCP_USER_TIMEOUT:
            self._end.set_user_timeout(value / 1000)
        elif option == TcpOption.TCP_KEEPIDLE:
            self._end.set_keepalive(value)

    def reset(self) -> None:
        if isinstance(self._end, End):
            self._end.reset(errno.ECONNRESET)

    def _notify_watchers(self) -> None:
        super()._notify_watchers()
        if self.watchers:
            self._network.wake()
