"""Faults in a server's disk. They persist across restarts, and each one is a key of the `disk` step."""

import errno
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from random import Random
from typing import Any, ClassVar, Final, Protocol, Self

from raftsim.faults.fault import AnyFault, Effect, EffectCount, Needs, ServerFault
from raftsim.faults.kinds.processes import Wipe
from raftsim.faults.parameters import Choice, Duration, Integer, Parameter, RandomDuration, parameter
from raftsim.server.faults.file_faults import MUTATING

MAX_BYTES: Final = 1 << 30
MAX_FACTOR: Final = 1_000_000
BASELINE_SYNC_S: Final = 0.0003  # the typical sync time, which a slow disk multiplies


class Disk(Protocol):
    def stall(self, for_s: float) -> EffectCount:
        """Stall the disk. This never shortens an earlier stall."""

    def slow(self, factor: float) -> EffectCount: ...

    def fail(self, operation: str) -> EffectCount: ...

    def fill(self, room: int) -> EffectCount: ...

    def read_only(self) -> EffectCount: ...

    def rot_log(self, offset: int) -> EffectCount:
        """Flip a bit in the oldest log file. Raises ValueError if the file has no such byte."""

    def repair(self) -> None: ...


class SimulatedDisk(Disk, Protocol):
    def cut_power(self, after: int) -> EffectCount: ...

    def lie(self) -> EffectCount: ...

    def misdirect(self, by_bytes: int) -> EffectCount: ...


class Disks(Protocol):
    def disk(self, name: str) -> Disk: ...


class SimulatedDisks(Protocol):
    def disk(self, name: str) -> SimulatedDisk: ...


@dataclass(frozen=True)
class DiskFault[W: Disks](ServerFault[W]):
    """A fault in a disk. It has at most one parameter."""

    name = "disk"
    needs = Needs.RAFTSIM_SERVER
    ended_by = (Wipe,)
    has_step = False
    in_background = False
    errors: ClassVar[tuple[int, ...]] = ()  # the `errno` values that it causes, for which a server may exit

    @property
    def scope(self) -> Hashable:
        return self.name

    @classmethod
    def key(cls) -> str:
        """Return the fault's key in the `disk` step, which is its name if it has no parameter."""
        return next((parameter.key for parameter in cls.parameters().values()), cls.name)

    @classmethod
    def clear(cls, world: W, server: str, remaining: Sequence[AnyFault], /) -> None:
        if not remaining:
            world.disk(server).repair()
            return
        # Only a slowdown can end separately from the disk's other faults.
        factors = [fault.factor for fault in remaining if isinstance(fault, SlowDisk)]
        world.disk(server).slow(factors[-1] if factors else 1)

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        return {self.name: self}

    def _effect(self, count: EffectCount) -> Effect:
        return Effect(count, f"the fault had no effect on {self.server}")


@dataclass(frozen=True)
class _RepeatableDiskFault[W: Disks](DiskFault[W]):
    """A fault that's relative to the disk's current state, so injecting it again makes a difference."""

    @staticmethod
    def overrides(_current: object, _new: object, /) -> bool:
        return True


@dataclass(frozen=True)
class StallDisk(DiskFault[Disks]):
    """Keep all disk operations from completing for this long."""

    name = "stall"
    draws = (lambda rng: (rng.choice([0.01, 0.5, 3, inf]),),)

    for_s: float = field(metadata=parameter(Duration("stall", may_be_infinite=True)))

    def inject(self, world: Disks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).stall(self.for_s))

    def settings(self, now_s: float, /) -> Mapping[str, object]:
        return {"stalled until": now_s + self.for_s}

    @staticmethod
    def overrides(current: float | None, new: float, /) -> bool:
        return current is None or new > current


@dataclass(frozen=True)
class SlowDisk(DiskFault[Disks]):
    """Make every disk operation take several times longer."""

    name = "slow_disk"
    in_background = True
    draws = (lambda rng: (rng.choice([3, 20]),),)

    factor: int = field(metadata=parameter(Integer("slow", 2, MAX_FACTOR)))

    def inject(self, world: Disks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).slow(self.factor))

    def describe(self) -> str:
        return f"{self.server}, {self.factor * BASELINE_SYNC_S * 1000:.0f} ms per sync"

    @classmethod
    def background_parameters(cls) -> dict[str, Parameter]:
        return {"sync": RandomDuration("fsync")}

    @classmethod
    def for_background(cls, rng: Random, servers: Sequence[str], values: Mapping[str, Any], /) -> Self:
        sync_s = values["sync"].draw(rng)
        return cls(servers[0], max(2, round(sync_s / BASELINE_SYNC_S)))


@dataclass(frozen=True)
class FailDisk(DiskFault[Disks]):
    """Make this operation fail, so that the server stops with an error message."""

    name = "fail"
    needs_files = True
    errors = (errno.EIO,)
    draws = (lambda _: ("write",), lambda _: ("sync",))

    operation: str = field(metadata=parameter(Choice("fail", MUTATING)))

    def inject(self, world: Disks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).fail(self.operation))

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        return {f"{self.operation} fails": True}


@dataclass(frozen=True)
class FillDisk(_RepeatableDiskFault[Disks]):
    """Leave only this many bytes of free space."""

    name = "fill"
    needs_files = True
    errors = (errno.ENOSPC,)
    draws = (lambda rng: (rng.randrange(2_000),),)

    free_bytes: int = field(metadata=parameter(Integer("fill", 0, MAX_BYTES)))

    def inject(self, world: Disks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).fill(self.free_bytes))


@dataclass(frozen=True)
class ReadOnlyDisk(DiskFault[Disks]):
    """Make all modifications fail, as if the file system had been remounted read-only after an error."""

    name = "read_only"
    needs_files = True
    errors = (errno.EROFS,)
    draws = (lambda _: (),)

    def inject(self, world: Disks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).read_only())


@dataclass(frozen=True)
class CutPower(_RepeatableDiskFault[SimulatedDisks]):
    """Cut the power in the middle of a write, after a total of this many more bytes and operations."""

    name = "cut_power"
    needs_files = True
    needs = Needs.SIMULATION
    draws = (lambda rng: (rng.randrange(1_000),), lambda rng: (rng.randrange(300),))

    after: int = field(metadata=parameter(Integer("cut_power", 0, MAX_BYTES)))

    def inject(self, world: SimulatedDisks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).cut_power(self.after))


@dataclass(frozen=True)
class SkipSyncs(DiskFault[SimulatedDisks]):
    """Make syncs report success without persisting anything."""

    name = "lie"
    needs_files = True
    needs = Needs.SIMULATION

    def inject(self, world: SimulatedDisks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).lie())


@dataclass(frozen=True)
class MisdirectWrite(_RepeatableDiskFault[SimulatedDisks]):
    """Make the next write land this many bytes past its intended offset, and still report success."""

    name = "misdirect"
    needs_files = True
    needs = Needs.SIMULATION

    by_bytes: int = field(metadata=parameter(Integer("misdirect", 1, MAX_BYTES, is_position=True)))

    def inject(self, world: SimulatedDisks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).misdirect(self.by_bytes))


@dataclass(frozen=True)
class CorruptLog(_RepeatableDiskFault[Disks]):
    """Flip a bit at this offset in the oldest log file."""

    name = "rot"
    needs_files = True

    offset: int = field(metadata=parameter(Integer("rot", 0, MAX_BYTES, is_position=True)))

    def inject(self, world: Disks, _earlier: Sequence[AnyFault], /) -> Effect:
        return self._effect(world.disk(self.server).rot_log(self.offset))

    def settings(self, _now_s: float, /) -> Mapping[str, object]:
        return {f"bit at {self.offset}": True}
