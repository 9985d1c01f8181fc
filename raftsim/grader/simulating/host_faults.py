"""The faults that only apply to a user's implementation."""

from collections.abc import Sequence
from dataclasses import dataclass

from raftsim.faults.fault import AnyFault, ServerFault
from raftsim.faults.kinds.processes import Crash
from raftsim.grader.simulating.host import UserHost
from raftsim.sim.simulation import Simulation

UserWorld = Simulation[UserHost]


@dataclass(frozen=True)
class CrashInCall(ServerFault[UserWorld]):
    """Kill a server during the next call that saves state, once this fraction of its outputs has taken effect."""

    fraction: float

    def unmet_precondition(self, world: UserWorld, /) -> str:
        return Crash(self.server).unmet_precondition(world)

    def inject(self, world: UserWorld, _earlier: Sequence[AnyFault], /) -> None:
        world.hosts[self.server].crash_in_call(self.fraction)

    @classmethod
    def clear(cls, world: UserWorld, server: str, remaining: Sequence[AnyFault], /) -> None:
        if not remaining:
            world.hosts[server].crash_in_call(None)
            Crash.clear(world, server, ())


@dataclass(frozen=True)
class SlowSaves(ServerFault[UserWorld]):
    """Make every save block the server for this long."""

    save_s: float

    def inject(self, world: UserWorld, _earlier: Sequence[SlowSaves], /) -> None:
        world.hosts[self.server].slow_disk(self.save_s)

    @classmethod
    def clear(cls, world: UserWorld, server: str, remaining: Sequence[SlowSaves], /) -> None:
        world.hosts[server].slow_disk(remaining[-1].save_s if remaining else 0.0)


@dataclass(frozen=True)
class SlowWrites(ServerFault[UserWorld]):
    """Make every write block its own thread for this long."""

    write_s: float

    def inject(self, world: UserWorld, _earlier: Sequence[SlowWrites], /) -> None:
        world.hosts[self.server].slow_writes(self.write_s)

    @classmethod
    def clear(cls, world: UserWorld, server: str, remaining: Sequence[SlowWrites], /) -> None:
        world.hosts[server].slow_writes(remaining[-1].write_s if remaining else 0.0)


@dataclass(frozen=True)
class StallThreads(ServerFault[UserWorld]):
    """Let a server hold up any of its threads for at most this long."""

    stall_s: float

    def inject(self, world: UserWorld, _earlier: Sequence[StallThreads], /) -> None:
        world.hosts[self.server].stall_threads(self.stall_s)

    @classmethod
    def clear(cls, world: UserWorld, server: str, remaining: Sequence[StallThreads], /) -> None:
        world.hosts[server].stall_threads(remaining[-1].stall_s if remaining else 0.0)


@dataclass(frozen=True)
class FailWrites(ServerFault[UserWorld]):
    """Make a server's storage return errors."""

    def inject(self, world: UserWorld, _earlier: Sequence[FailWrites], /) -> None:
        world.hosts[self.server].fail_writes(is_on=True)

    @classmethod
    def clear(cls, world: UserWorld, server: str, remaining: Sequence[FailWrites], /) -> None:
        world.hosts[server].fail_writes(is_on=bool(remaining))


@dataclass(frozen=True)
class PauseApply(ServerFault[UserWorld]):
    """Keep a server from applying its committed entries."""

    def inject(self, world: UserWorld, _earlier: Sequence[PauseApply], /) -> None:
        world.hosts[self.server].pause_apply(is_on=True)

    @classmethod
    def clear(cls, world: UserWorld, server: str, remaining: Sequence[PauseApply], /) -> None:
        world.hosts[server].pause_apply(is_on=bool(remaining))
