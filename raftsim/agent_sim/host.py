"""A simulated machine with an address and a clock, which runs one process at a time."""

import traceback
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from raftsim.agent_sim.dns import Dns
from raftsim.agent_sim.log_routing import LogRouter
from raftsim.agent_sim.process import Process
from raftsim.agent_sim.recorder import Recorder
from raftsim.agent_sim.tcp import Interface, Subnet
from raftsim.network.resolver import Lookup
from raftsim.sim.keyed_random import KeyedRandom
from raftsim.sim.server_clock import SimClock
from raftsim.sim.server_config import RaftFactory
from raftsim.trace.events import ERROR

MAX_PROCESSES: Final = 10_000  # Dead processes stay in memory until the run ends.
SIGKILL: Final = 9  # The `signal` module doesn't have it on Windows.


@dataclass(frozen=True)
class Environment:
    """What the hosts of a run share. `processes` includes the dead ones."""

    seed: int
    draws: KeyedRandom
    subnet: Subnet
    dns: Dns
    recorder: Recorder
    raft_factory: RaftFactory | None = None
    logs: LogRouter = field(default_factory=LogRouter)
    processes: list[Process] = field(default_factory=list)
    running: set[str] = field(default_factory=set)  # the names of the hosts that have a process


class Host:
    """A machine. `process` is None while nothing is running, and `exit_code` is from the last process that exited."""

    def __init__(self, name: str, ip: str, environment: Environment) -> None:
        self.name = name
        self.ip = ip
        self.interface = Interface(environment.subnet, name, ip)
        self.clock = SimClock(environment.subnet.timeline, self._turn)
        self.lookup: Lookup = partial(environment.dns.lookup, name)
        self.process: Process | None = None
        self.exit_code: int | None = None
        self.last_exception: BaseException | None = None
        self._environment = environment
        self._starts = 0

    def spawn(self, main: Callable[[Process], Awaitable[Any]]) -> Process:
        """Start a process, after restoring the power if necessary. Raises ValueError if one is already running."""
        environment = self._environment
        if self.process is not None:
            raise ValueError(f"{self.name} is already running")
        if len(environment.processes) >= MAX_PROCESSES:
            raise ValueError(f"can't start {self.name}: a run is limited to {MAX_PROCESSES} processes")
        if not self.interface.has_power:
            self.interface = Interface(environment.subnet, self.name, self.ip)
        self._starts += 1
        self.process = Process(self, self._process_seed, environment.logs, main)
        environment.processes.append(self.process)
        environment.running.add(self.name)
        return self.process

    @property
    def is_up(self) -> bool:
        return self.process is not None

    def kill(self) -> None:
        if self.process is not None:
            self.process.end(-SIGKILL)

    def power_off(self) -> None:
        self.interface.power_off()
        self.kill()

    def emit(self, kind: str, subject: object) -> None:
        self._environment.recorder.emit(self.name, kind, subject)

    def report_error(self, error: BaseException | str) -> None:
        if isinstance(error, BaseException):
            self.last_exception = error
        self.emit(ERROR, error if isinstance(error, str) else _describe(error))

    def on_exit(self) -> None:
        assert self.process is not None
        self.exit_code = self.process.exit_code
        self.process = None
        self._environment.running.discard(self.name)
        self.clock.cancel()

    @property
    def _process_seed(self) -> str:
        return f"{self._environment.seed}/{self.name}/{self._starts}"

    def _turn(self) -> None:
        if self.process is not None:
            self.process.turn()


def _describe(error: BaseException) -> str:
    frames = traceback.extract_tb(error.__traceback__)
    location = f" ({frames[-1].name}, line {frames[-1].lineno})" if frames else ""
    return f"{type(error).__name__}: {error}{location}"
