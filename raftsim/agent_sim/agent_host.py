"""A simulated machine that runs the real agent. Everything that the agent gets instead of its live parts is here."""

import signal
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, Final

from raftsim.agent.agent import Agent
from raftsim.agent.config import AgentConfig, load, with_open_file_limit
from raftsim.agent.logs import Logs
from raftsim.agent.main import MAX_OPEN_FILES, STARTUP_ERRORS, Runner, describe_startup_error
from raftsim.agent.runtime import Runtime
from raftsim.agent_sim.agent_output import AgentOutput
from raftsim.agent_sim.disk import Disk
from raftsim.agent_sim.disk_worker import DiskWorker
from raftsim.agent_sim.durable_state import DurableState
from raftsim.agent_sim.host import Environment, Host
from raftsim.agent_sim.process import Process
from raftsim.base.log_markers import ERROR_PREFIX
from raftsim.machine.base import Machine
from raftsim.machine.standard import standard_machine
from raftsim.network.dialer import Dialer
from raftsim.network.link_faults import LinkFaults
from raftsim.network.resolver import Resolver
from raftsim.raft.log import Restored
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.wal import WalSettings
from raftsim.sim.disk import DiskModel
from raftsim.sim.simulated_file_system import SimFileSystem
from raftsim.sim.timer_random import TimerRandom
from raftsim.trace.events import (
    APPLY,
    CRASH,
    DELIVER,
    DROP,
    DUPLICATE,
    HALT,
    ROLE,
    SERVER_EVENTS,
    START,
    SYNCED,
    WIPE,
    WRITE,
)

CONFIG_FILE: Final = Path("/agent.json")
_WAL_SETTINGS: Final = WalSettings(segment_bytes=16 << 10)  # small, so that short runs fill and delete segments
_STANDARD_MACHINE: Final = "raftsim.machine.standard:standard_machine"
_CPU_TICK_S: Final = 0.0001
_INTERRUPTED_BITS: Final = 16  # An interrupted batch writes up to 2**16 bytes, evenly distributed over magnitudes.
_DATA_LOSS_PROBABILITY: Final = 0.7  # the same as for a crash in `sim/byte_store.py`


class _TickingCpuClock:
    """A CPU clock that advances on every reading, so that long jobs yield at the same points in every run."""

    def __init__(self) -> None:
        self._used_s = 0.0

    def thread_time(self) -> float:
        self._used_s += _CPU_TICK_S
        return self._used_s

    perf_counter = thread_time


@dataclass(frozen=True)
class AgentOverrides:
    """What an agent gets instead of the values from its configuration file, which has no keys for many settings."""

    settings: Settings
    node_settings: NodeSettings
    machine: Callable[[], Machine]
    wal_settings: WalSettings
    link_faults: LinkFaults


class AgentHost(Host):
    """A server's machine. The configuration file is in `config_files`, which disk faults and wipes don't affect.

    `halted` says why the last process failed or couldn't start, or is "". Applying an entry takes `apply_s` seconds,
    and `slow_applies` counts the entries that this has delayed.
    """

    def __init__(self, name: str, ip: str, environment: Environment, disk_model: DiskModel) -> None:
        super().__init__(name, ip, environment)
        self.config_files = SimFileSystem()
        self.overrides: AgentOverrides | None = None
        self.link_faults: LinkFaults | None = None  # for an agent without `overrides`
        self.agent: Agent | None = None
        self.leader_term = 0  # 0 unless the server is a leader
        self.halted = ""
        self.apply_s = 0.0
        self.slow_applies = 0
        self.disk_traps: list[Callable[[str, int], None]] = []  # called with the path and size of each file operation
        self._disk_model = disk_model
        self._mount(None)
        self._first_disk = self.disk
        self._durable: DurableState | None = None
        self._workers: list[DiskWorker[Any]] = []
        self._is_stopping = False
        self._starts_after_exit = False

    # Lifecycle

    @property
    def is_up(self) -> bool:
        """Whether the server is up, as if halting, stopping, and starting took no time, which faults rely on."""
        return self._starts_after_exit if self._is_stopping else super().is_up

    @property
    def is_stopping(self) -> bool:
        return self._is_stopping

    def start(self) -> None:
        """Start the agent. If it's still stopping, wait for it to exit first, as a service manager does."""
        if self._is_stopping:
            self._starts_after_exit = True
            return
        if not self.interface.has_power and self.ip in self._environment.subnet.interfaces:
            self.halted = f"can't start: another host is using the address {self.ip}"
            return
        self.spawn(self._main)
        self.halted = ""
        self.disk.starts += 1

    def stop(self) -> None:
        self._starts_after_exit = False
        if self.process is not None and not self._is_stopping:
            self._is_stopping = True
            self.process.resume()
            self.process.signal(signal.SIGTERM)

    def kill(self) -> None:
        self._starts_after_exit = False
        super().kill()

    def crash(self) -> None:
        self.kill()
        if Random(f"{self._process_seed}/crash").random() < _DATA_LOSS_PROBABILITY:
            self._lose_unsynced_data()

    def power_off(self) -> None:
        if self.process is None:  # Otherwise, `on_exit` does this.
            self._lose_unsynced_data()
        super().power_off()

    def replace_disk(self, disk: Disk | None = None) -> Disk:
        """Kill the agent, mount `disk` or an empty one, and return the old disk, which may lose unsynced data."""
        self.kill()
        self._lose_unsynced_data()
        old = self.disk
        old.files.disk.witness = None
        self._mount(disk)
        self.emit(WIPE, None)
        return old

    def on_exit(self) -> None:
        super().on_exit()
        self.agent = None
        self.leader_term = 0
        self._interrupt_workers()
        if not self.interface.has_power:
            self._lose_unsynced_data()
        self.emit(CRASH, 0 if self._durable is None else self._durable.synced_seq)
        self._environment.recorder.invariants.dismiss(self.name)
        should_start = self._starts_after_exit
        self._is_stopping = self._starts_after_exit = False
        if should_start:
            self.start()

    # The disk

    def _mount(self, disk: Disk | None) -> None:
        self.disk: Disk = disk or Disk(self.name, self._environment, self._disk_model)
        self.disk.host = self.name
        self.disk.files.disk.witness = self._before_disk_operation

    def _before_disk_operation(self, _operation: str, path: str, count: int) -> None:
        """Cut the power before the disk raises PowerCut, so that the agent's reaction to it has no effect."""
        if self.process is not None:
            for trap in self.disk_traps:
                trap(path, count)
        power = self.disk.files.disk.power
        if power is not None and count > power and self.process is not None:
            self.power_off()

    def _interrupt_workers(self) -> None:
        """Do a random part of the work that the disk threads were in the middle of."""
        device = self.disk.files.disk
        workers, self._workers = self._workers, []
        if device.power != 0:
            rng = Random(f"{self._process_seed}/interrupted")
            for worker in workers:
                device.power = rng.getrandbits(rng.randint(0, _INTERRUPTED_BITS))
                worker.interrupt()
        device.restarted()

    def _lose_unsynced_data(self) -> None:
        self.disk.files.disk.crash(Random(f"{self._process_seed}/power"))

    # The agent's process

    async def _main(self, process: Process) -> None:
        output = AgentOutput(process, partial(self._environment.recorder.record_output, self.name))
        try:
            code = await self._run_agent(process, output)
        except STARTUP_ERRORS as error:
            self._report_startup_error(process, output, error)
            code = 1
        process.end(code)

    def _report_startup_error(self, process: Process, output: AgentOutput, error: Exception) -> None:
        reason = describe_startup_error(error)
        output.stdout.write(f"{ERROR_PREFIX}{reason}\n")
        self._report_halt(process, reason)

    async def _run_agent(self, process: Process, output: AgentOutput) -> int:
        config = self._load_config()
        logs = Logs(config.log_level, as_json=config.log_json, stream=output.stdout, logger=process.logger)
        with closing(logs):
            runner = Runner(
                config,
                self._load_config,
                logs,
                output,
                create_agent=partial(self._create_agent, process),
                notify=lambda _: None,
                exit_now=process.exit,
                report_startup_error=partial(self._report_startup_error, process, output),
            )
            return await runner.run()

    def _load_config(self) -> AgentConfig:
        config = with_open_file_limit(load([CONFIG_FILE], {}, dev=False, files=self.config_files), MAX_OPEN_FILES)
        if self.disk is self._first_disk:  # As in a new local cluster, no member can be waiting for this server's data.
            config = replace(config, bootstrap_wait_s=0.0)
        if self.overrides is None:
            return config
        return replace(config, settings=self.overrides.settings, node_settings=self.overrides.node_settings)

    def _create_agent(
        self, process: Process, config: AgentConfig, logs: Logs, on_failure: Callable[[str], None]
    ) -> Agent:
        def fail(reason: str) -> None:
            self._report_halt(process, reason)
            on_failure(reason)

        def new_worker[T](name: str, work: Callable[[list[T]], None], on_error: Callable[[str], None]) -> DiskWorker[T]:
            worker = DiskWorker(process, partial(self.disk.schedule, name), work, self._on_disk_work_done, on_error)
            self._workers.append(worker)
            return worker

        handlers = {kind: partial(self._on_event, process, kind) for kind in (*SERVER_EVENTS, DELIVER, DROP, DUPLICATE)}
        handlers[START] = partial(self._on_start, process, config.server_dir)
        rng = TimerRandom(
            f"{self._process_seed}/server", self._environment.draws, self._environment.subnet.timeline, self.name
        )
        runtime = Runtime(
            new_worker,
            _TickingCpuClock(),
            memory=dict,
            wal_settings=_WAL_SETTINGS,
            observer=handlers,
            rng=rng,
            filter_workers=False,
            verdict_process=False,
            link_faults=self.link_faults,
        )
        if raft_factory := self._environment.raft_factory:
            runtime = replace(runtime, new_raft=raft_factory(self.name, self._environment.subnet.timeline))
        dialer = Dialer(Resolver(self.lookup))
        machine = self._new_machine(config)
        if overrides := self.overrides:
            runtime = replace(runtime, wal_settings=overrides.wal_settings, link_faults=overrides.link_faults)
        self.agent = Agent(config, logs, fail, machine=machine, files=self.disk.files, dialer=dialer, runtime=runtime)
        return self.agent

    def _new_machine(self, config: AgentConfig) -> Machine | None:
        if self.overrides is not None:
            return self.overrides.machine()
        # The agent imports its machine by name, which would bypass a mutant's copy of the package.
        return standard_machine() if config.machine == _STANDARD_MACHINE else None

    # Events

    def _on_start(self, process: Process, server_dir: Path, restored: Restored) -> None:
        if not process.is_alive:
            return
        durable = DurableState(self.disk.files, server_dir, self.emit)
        self._environment.recorder.invariants.introduce(self.name, durable.identity, restored)
        if previous := self.disk.last_states.get(durable.identity):
            previous.report_survivors(durable)
        self._durable = self.disk.last_states[durable.identity] = durable
        self.emit(START, restored)

    def _on_event(self, process: Process, kind: str, subject: Any) -> None:
        if not process.is_alive:
            return
        assert self._durable is not None
        if kind == WRITE:
            self._durable.on_write(subject)
        elif kind == SYNCED:
            self._durable.on_synced(subject)
        elif kind == ROLE:
            self.leader_term = subject.term if subject.role == LEADER else 0
        elif kind == APPLY and self.apply_s:
            self.slow_applies += 1
            process.block(self.apply_s)
        self._environment.recorder.emit(self.name, kind, subject)

    def _on_disk_work_done(self) -> None:
        assert self._durable is not None
        self._durable.report_new_snapshot()

    def _report_halt(self, process: Process, reason: str) -> None:
        if process.is_alive:
            self.halted = reason
            self._is_stopping = True
            self.emit(HALT, reason)
