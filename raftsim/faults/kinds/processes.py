"""Faults that end or pause a server's process."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from raftsim.faults.fault import AnyFault, Effect, EffectCount, Needs, ServerFault


class Processes(Protocol):
    def is_up(self, name: str) -> bool:
        """Return whether the server's process exists, even if it's paused."""

    def is_paused(self, name: str) -> bool: ...

    def crash(self, name: str) -> None: ...

    def stop(self, name: str) -> None: ...

    def restart(self, name: str) -> None:
        """Start a server that's down. A problem on its disk may keep it down."""

    def pause(self, name: str) -> EffectCount: ...

    def resume(self, name: str) -> None: ...


class WipeableProcesses(Processes, Protocol):
    def wipe(self, name: str) -> EffectCount:
        """Kill a server if it's up, and replace its disk with an empty, healthy one."""


class PoweredHosts(Processes, Protocol):
    def power_off(self, name: str) -> None:
        """Take a server down without telling its peers or clients. Its host stays silent until `restart`."""


@dataclass(frozen=True)
class Outage[W: Processes](ServerFault[W]):
    """The faults that leave a server down until it's restarted."""

    name = "outage"
    needs = Needs.ANY_SERVER
    interrupts_service = True

    def unmet_precondition(self, world: W, /) -> str:
        return "" if world.is_up(self.server) else f"{self.server} is not running"

    @classmethod
    def clear(cls, world: W, server: str, remaining: Sequence[AnyFault], /) -> None:
        if not remaining and not world.is_up(server):
            world.restart(server)

    @classmethod
    def needs_repair(cls, world: W, server: str, _active: Sequence[AnyFault], /) -> bool:
        return not world.is_up(server)


@dataclass(frozen=True)
class Crash(Outage[Processes]):
    """Kill servers (`kill -9` in live mode). Unsynced data may be lost."""

    name = "crash"
    aliases = ("kill",)

    def inject(self, world: Processes, _earlier: Sequence[AnyFault], /) -> None:
        world.crash(self.server)


@dataclass(frozen=True)
class PowerOff(Outage[PoweredHosts]):
    """Cut the power to servers' hosts, which stay silent until they're restarted. Unsynced data may be lost.

    After a crash, the host refuses connections, so the peers notice at once. Here, they have to wait for a timeout.
    """

    name = "power_off"

    def inject(self, world: PoweredHosts, _earlier: Sequence[AnyFault], /) -> None:
        world.power_off(self.server)


@dataclass(frozen=True)
class Stop(Outage[Processes]):
    """Shut down servers gracefully, as SIGTERM does."""

    name = "stop"
    in_background = False

    def inject(self, world: Processes, _earlier: Sequence[AnyFault], /) -> None:
        world.stop(self.server)


@dataclass(frozen=True)
class Wipe(Outage[WipeableProcesses]):
    """Kill servers and erase their disks."""

    name = "wipe"

    def unmet_precondition(self, _world: WipeableProcesses, /) -> str:
        return ""  # A server that's down can also lose its disk.

    def inject(self, world: WipeableProcesses, _earlier: Sequence[AnyFault], /) -> Effect:
        return Effect(world.wipe(self.server), "the server had no data to lose")


@dataclass(frozen=True)
class Pause(ServerFault[Processes]):
    """Pause servers. Incoming messages queue up, timers fire late, and the servers don't report their status."""

    name = "pause"
    aliases = ("freeze",)
    needs = Needs.ANY_SERVER
    ended_by = (Outage,)
    interrupts_service = True

    def unmet_precondition(self, world: Processes, /) -> str:
        if not world.is_up(self.server):
            return f"{self.server} is not running"
        return f"{self.server} is already paused" if world.is_paused(self.server) else ""

    def inject(self, world: Processes, _earlier: Sequence[Pause], /) -> Effect:
        return Effect(world.pause(self.server), "the server resumed before anything was delayed")

    @classmethod
    def clear(cls, world: Processes, server: str, remaining: Sequence[Pause], /) -> None:
        if not remaining and world.is_paused(server):
            world.resume(server)

    @classmethod
    def needs_repair(cls, world: Processes, server: str, _active: Sequence[Pause], /) -> bool:
        return world.is_paused(server)
