"""The methods that inject and repair faults, which both fixtures inherit."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import wraps
from random import Random
from typing import Any, ClassVar, Unpack, cast

from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import Cut, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Outage, Pause, Stop, Wipe
from raftsim.faults.partition_shapes import Link, links_around, links_between_groups
from raftsim.faults.table import FaultTable
from raftsim.local_cluster.errors import ClusterError, FaultRejected
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.steps.inject_and_repair import clear_all_but_outages
from raftsim.testing.durations import to_seconds
from raftsim.testing.fault_arguments import LINK_FAULTS, DiskOptions, disk_fault, link_fault, named_fault


def noted[Method: Callable[..., object]](method: Method) -> Method:
    """Pass a method's calls to `_note_call`."""

    @wraps(method)
    def call(cluster: FaultMethods, /, *args: object, **options: object) -> object:
        cluster._note_call(method.__name__, options)
        return method(cluster, *args, **options)

    return cast("Method", call)


class _IsolateHost(Isolate):
    """Isolate a server or the program's host, which isn't one of the world's names."""

    def links(self, names: Sequence[str], /) -> Collection[Link]:
        return frozenset(links_around([self.server], {self.server, *names}))


class FaultMethods(ABC):
    """Changes a cluster through its fault table. `election_s` is the duration `1x`."""

    _other_hosts: ClassVar[tuple[str, ...]] = ()  # hosts that aren't servers, but can be partitioned
    _may_kill_twice: ClassVar[bool] = False  # see docs/reference/interfaces.md

    def __init__(self, election_s: float, rng: Random) -> None:
        self._election_s = election_s
        self._rng = rng

    @property
    @abstractmethod
    def names(self) -> list[str]: ...

    # Processes

    @noted
    def kill(self, name: str) -> str:
        """Kill a server, as SIGKILL does. Every write that it has synced to disk survives."""
        name = self._select(name)
        if self._table.world.is_up(name) or not self._may_kill_twice:
            self._inject(Crash(name))
        self._record(f"kill {name}")
        return name

    @noted
    def stop(self, name: str) -> str:
        """Shut down a server gracefully, as SIGTERM does."""
        name = self._select(name)
        self._inject(Stop(name))
        self._record(f"stop {name}")
        return name

    @noted
    def restart(self, name: str) -> str:
        """Restart a server with its existing data, stopping it first if it's running. Partitions stay in place."""
        name = self._select(name)
        self._table.try_inject(Stop(name))
        self._start(name)
        self._record(f"restart {name}")
        return name

    @noted
    def pause(self, name: str) -> str:
        """Pause a server, as SIGSTOP does. Its connections stay open."""
        name = self._running(name)
        self._table.try_inject(Pause(name))
        self._record(f"pause {name}")
        return name

    @noted
    def resume(self, name: str) -> str:
        """Resume a paused server."""
        name = self._running(name)
        self._table.repair(Pause, name)
        self._record(f"resume {name}")
        return name

    @noted
    def wipe(self, name: str) -> str:
        """Kill a server and replace its disk with an empty, healthy one. It stays down until you restart it."""
        name = self._select(name)
        self._inject(Wipe(name))
        self._record(f"wipe {name}")
        return name

    # Disks and clocks

    @noted
    def disk(self, name: str, **fault: Unpack[DiskOptions]) -> str:
        """Inject a disk fault (`stall`, `slow`, `fail`, `read_only`, `fill`, or `rot`), or `repair` the disk.

        Pass exactly one keyword argument:

        - `stall=5.0` stalls the disk for that many seconds, or indefinitely with `math.inf`.
        - `slow=20` makes it that many times slower.
        - `fail="sync"` or `fail="write"` makes that operation fail.
        - `read_only=True` makes it read-only.
        - `fill=1000` leaves that many bytes of free space.
        - `rot=100` flips a bit at that offset in the oldest log file.
        - `cut_power`, `lie`, and `misdirect` work as in a scenario's `disk` step, but only in virtual time.
        - `repair=True` clears the disk's faults, but doesn't restore a flipped bit.

        A server stops when its disk fails. The fault persists across restarts until you clear it or call `wipe`.
        """
        name = self._select(name)
        if injected := disk_fault(name, fault, self._election_s):
            self._inject(injected)
        else:
            self._table.repair(DiskFault, name)
        self._record(_describe("disk", name, fault))
        return name

    @noted
    def clock(self, name: str, *, rate: float = 1.0, jump_s: Duration = 0.0) -> str:
        """Move a server's clock forward by `jump_s`, then run it at `rate` times normal speed."""
        name = self._select(name)
        jump_s = self._seconds(jump_s)
        replaced = self._table.of(SkewClock, name)
        self._inject(SkewClock(name, rate, jump_s))
        self._table.forget(replaced)
        self._record(f"clock {name} rate={rate:g} jump_s={jump_s:g}")
        return name

    # The network

    @noted
    def partition(self, *groups: Collection[str]) -> None:
        """Partition the network so that servers can only reach others in the same group.

        Any servers that you don't list form one additional group. This replaces any existing partition. Clients can
        still reach every server, unless you put `client` in a group in virtual time.
        """
        listed = [{self._select(name, *self._other_hosts) for name in group} for group in groups]
        all_groups = [sorted(group) for group in (*listed, set(self.names).difference(*listed)) if group]
        hosts = sorted(set(self.names).union(*listed))
        replaced = self._table.of(Cut)
        self._inject(CutLinks(frozenset(links_between_groups(hosts, all_groups)), is_partition=True))
        self._table.clear(replaced)  # This comes second, so that no message slips through in between.
        self._record("partition " + " | ".join(map(" ".join, all_groups)))

    @noted
    def isolate(self, name: str) -> str:
        """Isolate a server from all the others, and return its name. Earlier partitions stay in place."""
        name = self._select(name, *self._other_hosts)
        self._inject(_IsolateHost(name))
        self._record(f"isolate {name}")
        return name

    @noted
    def heal(self) -> None:
        """Heal all partitions and isolations."""
        if self._table.repair(Cut):
            self._record("heal all")

    # Any fault

    @noted
    def inject(self, fault: str, name: str = "", /, **parameters: object) -> str:
        """Inject a fault by its name in scenario files, as in `inject("slow", "leader", apply="5ms")`.

        Returns the server's name. A fault of the whole network, such as `inject("loss", rate=0.1)`, has no server, and
        returns an empty string. Use `clear_faults` to end the fault.

        `cut`, `clog`, and `link` affect one direction, from the server to the one in `to`, as in
        `inject("link", "leader", to="n2", delay="20ms")`. If you omit either end, it stands for every server.
        A clog only ends when its time is up.
        """
        try:
            if fault in LINK_FAULTS:
                name = name and self._select(name, *self._other_hosts)
                links = self._links(name, str(parameters.get("to", "")))
                self._inject(link_fault(fault, links, parameters, self._election_s))
            else:
                name = name and self._select(name)
                self._inject(named_fault(fault, name, parameters, self.names, self._election_s, self._rng))
        except ValueError as error:
            raise ClusterError(f"can't inject {fault!r}: {error}") from None
        self._record(_describe(fault, name, parameters))
        return name

    @noted
    def clear_faults(self) -> None:
        """Clear all faults, and start the servers that are down. Raises ClusterError if any of them fails to start."""
        clear_all_but_outages(self._table)
        self._record("clear_faults")
        failures = []
        for name in self.names:
            try:
                self._start(name)
            except ClusterError as error:
                failures.append(str(error))
        if failures:
            raise ClusterError("; ".join(failures))

    # What each fixture provides or extends

    @property
    @abstractmethod
    def _table(self) -> FaultTable[Any]: ...

    @abstractmethod
    def _select(self, name: str, *others: str) -> str:
        """Resolve `leader` or `follower` to a server's name. Server names and `others` are returned unchanged."""

    def _inject(self, fault: AnyFault) -> None:
        if problem := fault.unmet_precondition(self._table.world):
            raise FaultRejected(problem)
        self._table.inject(fault)

    def _start(self, name: str) -> None:
        """Start a server if it's down. Raises ClusterError if it fails to start."""
        self._table.repair(Outage, name)

    def _note_call(self, method: str, options: Mapping[str, object]) -> None:  # noqa: B027 - optional
        """Observe a call before it runs."""

    def _record(self, description: str) -> None:  # noqa: B027 - optional
        """Record a change for the failure report, unless the servers' trace already has it."""

    # Helpers

    def _seconds(self, duration: Duration) -> float:
        return to_seconds(duration, self._election_s)

    def _links(self, source: str, target: str) -> frozenset[Link]:
        """Return the links from one host to another. An empty string stands for every server."""
        sources, targets = ([self._select(end, *self._other_hosts)] if end else self.names for end in (source, target))
        return frozenset((src, dst) for src in sources for dst in targets if src != dst)

    def _running(self, name: str) -> str:
        name = self._select(name)
        if not self._table.world.is_up(name):
            raise FaultRejected(f"{name} is not running")
        return name


def _describe(verb: str, server: str, options: Mapping[str, object]) -> str:
    words = (key if value is True else f"{key}={value}" for key, value in options.items())
    return " ".join(filter(None, (verb, server, *words)))
