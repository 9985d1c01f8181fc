"""A simulated DNS service that can be slow, fail, or change its records."""

import asyncio
import socket
from collections.abc import Callable, Sequence
from typing import Final

from raftsim.agent_sim.tcp import LOOPBACK_IP

LOOKUP_S: Final = 0.001
_ALL_HOSTS: Final = "*"


class Dns:
    """The records that all hosts share. A fault applies to the lookups from `host`, or by default from every host."""

    def __init__(self, record_fault: Callable[..., None]) -> None:
        self._record_fault = record_fault
        self._records: dict[str, tuple[str, ...]] = {"localhost": (LOOPBACK_IP,)}
        self._delays_s: dict[str, float] = {}
        self._failing: set[str] = set()
        # Called at the end of each lookup with the host, the name, and its addresses, which are empty after a failure.
        self.on_answer: Callable[[str, str, Sequence[str]], None] = lambda *_: None

    def publish(self, hostname: str, *ips: str) -> None:
        """Replace a name's addresses. Without any, the name no longer exists."""
        self._records[hostname] = ips

    def records(self, host: str) -> tuple[str, ...]:
        """Return the addresses of a hostname or an IP address, without any delay or fault."""
        return self._records.get(host, (host,))

    def slow(self, delay_s: float, host: str = _ALL_HOSTS) -> None:
        self._record_fault("dns", host, "slow", repr(delay_s))
        self._delays_s[host] = delay_s

    def fail(self, host: str = _ALL_HOSTS) -> None:
        self._record_fault("dns", host, "fail")
        self._failing.add(host)

    def repair(self) -> None:
        """Clear all faults. Lookups that have already started keep their delay and their result."""
        self._record_fault("dns", _ALL_HOSTS, "repair")
        self._delays_s.clear()
        self._failing.clear()

    async def lookup(self, host: str, hostname: str) -> Sequence[str]:
        """Return the addresses that `hostname` had when `host` started the lookup. Raises socket.gaierror."""
        ips = self._records.get(hostname)
        is_failing = not self._failing.isdisjoint((host, _ALL_HOSTS))
        await asyncio.sleep(self._delays_s.get(host, self._delays_s.get(_ALL_HOSTS, LOOKUP_S)))
        self.on_answer(host, hostname, () if is_failing else ips or ())
        if is_failing:
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        if not ips:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return ips
