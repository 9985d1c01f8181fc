"""The parts of an agent that a simulation replaces, besides its files and connections."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from random import Random

from raftsim.agent.metrics import memory_gauges
from raftsim.agent.observers import Handlers
from raftsim.network.link_faults import LinkFaults
from raftsim.network.time_slices import CpuClock
from raftsim.network.worker_thread import NewWorker, Worker
from raftsim.raft.raft import NewRaft
from raftsim.server.storage.wal import WalSettings


@dataclass(frozen=True, slots=True)
class Runtime:
    """The defaults are for a live agent. `new_worker` creates disk threads, and `observer` gets the server's events."""

    new_worker: NewWorker = Worker
    cpu_clock: CpuClock = time
    memory: Callable[[], Mapping[str, float]] = memory_gauges
    wal_settings: WalSettings = field(default_factory=WalSettings)
    observer: Handlers = field(default_factory=dict)
    rng: Random | None = None  # generates the election timeouts
    link_faults: LinkFaults | None = None
    filter_workers: bool = True  # whether regular expressions run in child processes
    new_raft: NewRaft | None = None
    verdict_process: bool = True  # whether the status page may start a child process
