"""Run a drill: inject a scenario's faults into a local cluster, for the trainee to find and repair."""

import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random
from threading import Event, Thread
from typing import Final

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.cluster import LocalCluster, remove_abandoned
from raftsim.local_cluster.credentials import NO_CREDENTIALS
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ProductNode
from raftsim.ops.drill.progress import Progress, SteadyProgress, measure_progress
from raftsim.products.programs import adapter_of
from raftsim.report.story import HARMLESS_STEPS
from raftsim.scenario import runner
from raftsim.scenario.language.load import load
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.library import names
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.live.live_target import LiveTarget, removed_after_kill, spec_of
from raftsim.scenario.live.on_product import on_product, refusal
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.basic_actions import Run
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import PASS, VACUOUS
from raftsim.scenario.steps.scenario_parts import runs_commands
from raftsim.server.status_types import ServerStatus

DRILLS: Final = ("lost-quorum", "remove-dead-peer", "leader-isolated")
MARK: Final = "by=drill"  # marks the requests that come from the drill rather than the trainee
WARMUP_S: Final = (5.0, 20.0)  # the range of delays before the first fault
FAULT_STEPS: Final = {
    "crash": "killed",
    "power_off": "powered off",
    "isolate": "isolated",
    "pause": "paused",
    "stop": "stopped",
    "wipe": "wiped",
    "partition": "partitioned",
}
REPAIR_STEPS: Final = (
    "restart",
    "start",
    "heal",
    "resume",
    "remove",
    "change",
    "transfer",
    "join",
    "promote",
    "demote",
    "peers_json",
    "operator",
    "readdress",
    "restore",
)
_STATUS: Final = f"/v1/raftsim/status?{MARK}"
_VARIABLE: Final = f"/v1/var/drill?{MARK}"
_POLL_INTERVAL_S: Final = 0.2
_STEADY_S: Final = 1.5  # how long a state must last before the drill believes it
_WRITE_INTERVAL_S: Final = 0.25
_TIMEOUT_S: Final = 2.0


class NoDrill(ValueError):
    """The scenario can't be used as a drill. The message explains why."""


def cut_before_repair(scenario: Scenario, warmup_s: float) -> Scenario:
    """Truncate the scenario after the last fault that precedes its first repair.

    Adds `warmup_s` seconds of normal service before the first fault. Raises NoDrill.
    """
    if scenario.program is not None:
        raise NoDrill(f"{scenario.file} is a Python scenario, so its faults aren't known until it runs")
    if runs_commands(scenario):
        raise NoDrill(f"{scenario.file} has an 'exec' step, but drills don't run commands")
    if scenario.cluster.acl:
        raise NoDrill(f"{scenario.file} enables ACLs, but a drill has no token to give you")
    verbs = [step.verb for step in scenario.steps]
    end = next((index for index, verb in enumerate(verbs) if verb in REPAIR_STEPS), len(verbs))
    faults = [index for index, verb in enumerate(verbs[:end]) if verb in FAULT_STEPS]
    if not faults:
        raise NoDrill(f"{scenario.file} has no faults that you could repair manually")
    # A held message or a slow disk can take effect before the first server fails.
    first = next(index for index, verb in enumerate(verbs) if verb not in HARMLESS_STEPS)
    last = faults[-1]
    warmup = Step(scenario.steps[first].line, "run", Run(warmup_s, ()))
    steps = (*scenario.steps[:first], warmup, *scenario.steps[first : last + 1])
    truncated = replace(scenario, steps=steps, clients=(), clocks=(), background=None, always=(), expect=())
    if keys := only_simulated(truncated):
        raise NoDrill(f"{scenario.file} needs virtual time for {', '.join(keys)}, but drills run on live servers")
    if reason := refusal(truncated):
        raise NoDrill(f"{scenario.file}: {reason}")
    return truncated


def available_drills(on: str = "") -> list[str]:
    """Return the names of all scenarios that can be used as drills. This loads every file, so it takes a moment."""
    drill_names = []
    for name, path in names().items():
        with suppress(BadScenario, NoDrill):
            cut_before_repair(on_product(load(str(path)), on), 0.0)
            drill_names.append(name)
    return drill_names


@dataclass(slots=True)
class DrillRecord:
    """What happened during a drill. Times are Unix timestamps, and the repair time is None if there was no repair."""

    broken: float
    fault_lines: list[str]  # a description of each fault
    repaired_at: float | None
    write_times: list[float]  # the times of the drill client's successful writes
    unreachable: frozenset[str] = frozenset()  # the servers that the drill isolated or paused


class Drill:
    """Breaks a running cluster, and then waits for the trainee to repair it."""

    def __init__(self, scenario: Scenario, seed: int, cluster: LocalCluster, target: LiveTarget) -> None:
        self.cluster = cluster
        self._target = target
        self._seed = seed
        self._scenario = cut_before_repair(scenario, Random(seed).uniform(*WARMUP_S))
        self._write_times: list[float] = []
        self._closed = Event()
        self._client = Thread(target=self._write_loop, daemon=True)

    def inject_faults(self) -> DrillRecord:
        """Inject the scenario's faults after a period of normal service.

        Raises ClusterError if a step fails.
        """
        output: list[Line] = []
        self._client.start()
        report = runner.run(self._scenario, self._target, self._seed, output.append)
        if report.verdict not in (PASS, VACUOUS):  # it's too early to know whether a partition takes effect
            raise ClusterError(f"can't start the drill: {report.reason}")
        faults = [_describe_fault(line) for line in output if line.verb in FAULT_STEPS]
        unreachable = frozenset(name for line in output if line.verb in ("isolate", "pause") for name in line.servers)
        return DrillRecord(time.time(), faults, None, self._write_times, unreachable)

    def wait(
        self, record: DrillRecord, limit_s: float, on_progress: Callable[[Progress], None] = lambda _: None
    ) -> None:
        """Wait up to `limit_s` seconds for the cluster to be repaired. Call `on_progress` after each lasting change."""
        deadline = time.monotonic() + limit_s
        steady = SteadyProgress(_STEADY_S)
        reported = None
        while True:
            self.cluster.serve_requests()
            progress = self._measure(record)
            if steady.confirm(progress, time.time()) and progress != reported:
                reported = progress
                if progress.is_complete:
                    record.repaired_at = steady.since
                on_progress(progress)
            is_late = time.monotonic() > deadline and not progress.is_complete  # a last-second repair still counts
            if is_late or record.repaired_at is not None:
                return
            time.sleep(_POLL_INTERVAL_S)

    def _measure(self, record: DrillRecord) -> Progress:
        running = [node for node in self.cluster.nodes.values() if node.state() == RUNNING]
        statuses = {node.plan.id: _status(node) for node in running}
        return measure_progress(statuses, self._write_times, since=max(record.broken, time.time() - 2 * _TIMEOUT_S))

    def close(self) -> None:
        self._closed.set()
        if self._client.is_alive():
            self._client.join()

    def _write_loop(self) -> None:
        """Write a variable continuously. Try the server that accepted the previous write first, and then the others."""
        last = ""
        while not self._closed.wait(_WRITE_INTERVAL_S):
            for name in sorted(self.cluster.nodes, key=last.__ne__):
                if self._closed.is_set():
                    return
                node = self.cluster.nodes[name]
                if node.state() == RUNNING and _accepts_write(node):
                    self._write_times.append(time.time())
                    last = name
                    break


@contextmanager
def drill(scenario: Scenario, seed: int, directory: Path, http_port: int, rpc_port: int) -> Iterator[Drill]:
    """Start a healthy cluster for a drill, and destroy it when the block exits. Raises ClusterError and NoDrill."""
    cut_before_repair(scenario, 0.0)
    remove_abandoned(directory)
    spec = spec_of(scenario)
    config = spec.config if scenario.on else {**spec.config, "log_level": "DEBUG"}  # logs the trainee's requests
    cluster = LocalCluster.create(
        directory,
        replace(spec, http_port=http_port, rpc_port=rpc_port, config=config),
        tied=True,
        adapter_of=adapter_of,
    )
    try:
        faults = LiveFaults(cluster, scenario)
        with removed_after_kill(str(directory)) if scenario.on else nullcontext():
            cluster.start()
            cluster.await_leader(30.0)
            with (
                closing(LiveTarget(cluster, faults, seed, 3.0)) as target,
                closing(Drill(scenario, seed, cluster, target)) as session,
            ):
                yield session
    finally:
        cluster.destroy()


def _describe_fault(line: Line) -> str:
    target = ", ".join(line.servers) or line.text_without_binding.removeprefix(f"{line.verb} ")
    return f"the drill {FAULT_STEPS[line.verb]} {target}"


def first_address(cluster: LocalCluster) -> str:
    """Return the HTTP address that the trainee should connect to first.

    This sends no requests, because the debrief would take them for the start of the trainee's investigation.
    """
    nodes = list(cluster.nodes.values())
    return next((node for node in nodes if node.state() == RUNNING), nodes[0]).plan.http_address


def _status(node: ClusterNode) -> ServerStatus | None:
    if isinstance(node, ProductNode):
        return node.status(NO_CREDENTIALS, _TIMEOUT_S)
    with suppress(ClusterError):
        status: ServerStatus = node.exchange(_STATUS, None, NO_CREDENTIALS, _TIMEOUT_S)
        return status
    return None


def _accepts_write(node: ClusterNode) -> bool:
    if isinstance(node, ProductNode):
        return node.has_majority(_TIMEOUT_S)
    with suppress(ClusterError):
        return bool(node.exchange(_VARIABLE, {"Items": {"alive": "yes"}}, NO_CREDENTIALS, _TIMEOUT_S))
    return False
