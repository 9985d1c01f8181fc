"""Run scenarios on live server processes, using free ports on 127.0.0.1 and a temporary directory."""

import sys
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from math import inf
from pathlib import Path
from subprocess import DEVNULL, PIPE, Popen
from tempfile import TemporaryDirectory
from threading import Lock
from typing import cast

from raftsim.agent.config_values import MAX_SERVERS
from raftsim.agent.import_state_machine import import_state_machine
from raftsim.agent.process import DEAD, RUNNING, poll_until
from raftsim.base.lazy_imports import finish_imports
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import ProductNode
from raftsim.products.programs import adapter_of
from raftsim.raft.roles import LEADER
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_scenario import scenario_directory
from raftsim.scenario.live.live_api import STATUS_TIMEOUT_S, StatusReader, call, call_without_privileges
from raftsim.scenario.live.live_clients import LiveClients
from raftsim.scenario.live.live_commands import LiveCommands
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.live.live_versions import machine_config
from raftsim.scenario.live.on_product import slack_of
from raftsim.scenario.live.premises import product_config
from raftsim.scenario.model.client_group import MAX_CLIENTS, ClientGroup
from raftsim.scenario.model.operator_calls import Call, Reply
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.snapshot_loads import SnapshotLoads
from raftsim.scenario.model.target import ClientRun, Pairs, TargetError, Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, request_of
from raftsim.scenario.steps.run_context import Ended
from raftsim.server.status_types import ServerStatus
from raftsim.sim.sample_requests import Samples
from raftsim.trace.timeline.leader_watch import Window

POLL_S = 0.02
_FIRST_POLL_S = 0.001  # Most waits are for one request, which takes far less than POLL_S.
PRODUCT_POLL_S = 0.1  # products take several milliseconds to report their status


@contextmanager
def live_target(scenario: Scenario, seed: int, slack: float) -> Iterator[LiveTarget]:
    """Start a cluster for the scenario.

    Leaving the block kills all processes and removes all files, even after an exception. Raises TargetError if the
    cluster fails, either on startup or inside the block.
    """
    finish_imports()  # An import would delay a step, and count toward its deadline.
    with (
        TemporaryDirectory(prefix="raftsim-run-", ignore_cleanup_errors=True) as directory,
        removed_after_kill(directory),
    ):
        try:
            cluster = LocalCluster.create(
                Path(directory) / "cluster", spec_of(scenario), tied=True, adapter_of=adapter_of
            )
            faults = LiveFaults(cluster, scenario, records_leadership=True)
            try:
                cluster.start()
                home = scenario_directory(scenario.file)
                target = LiveTarget(cluster, faults, seed, slack, command_directory=home, acl=scenario.cluster.acl)
                with closing(target):
                    yield target
            finally:
                cluster.kill_all()
        except BadScenario, Ended, TargetError:
            raise
        except ClusterError as error:
            raise TargetError(str(error)) from None


class LiveTarget:
    """Implements `Target` for a cluster that is already running.

    The scenario time starts now, or at `started`, which is a value of `time.monotonic`. The target only runs the
    commands of `exec` steps if it has a `command_directory`. With `acl`, an `operator` step only has its own token, and
    reads and writes use the owner token. Without it, every operator request uses the owner token, if there is one.
    """

    invariants = ()  # invariant checkers need every event, which live servers don't provide

    def __init__(
        self,
        cluster: LocalCluster,
        faults: LiveFaults,
        seed: int,
        slack: float,
        started: float | None = None,
        *,
        command_directory: Path | None = None,
        acl: bool = False,
    ) -> None:
        program = cluster.plan.spec.program
        self.slack = slack * slack_of(program)
        self._poll_s = PRODUCT_POLL_S if program else POLL_S
        self._seed = seed
        self._acl = acl
        self.faults = faults
        self.fault_table = faults.table
        machine = cluster.plan.spec.machine
        self.reference = None
        self.samples = Samples(import_state_machine(machine)) if machine else None
        self._cluster = cluster
        self.commands = LiveCommands(cluster, command_directory)
        self._readers: dict[str, StatusReader] = {}
        self._requests = ThreadPoolExecutor(MAX_CLIENTS + 1)
        self._polls = ThreadPoolExecutor(MAX_SERVERS)
        self._statuses: dict[str, ServerStatus | None] = {}
        self._status_reads: dict[str, Future[ServerStatus | None]] = {}  # those whose results haven't been used
        self._polled = 0.0  # when the statuses were last polled
        self._polling = Lock()  # A test may use its cluster from several threads, as in a `threading.Timer`.
        self.snapshot_loads = SnapshotLoads()
        self.meter = faults.meter
        self.meter.started = time.monotonic() if started is None else started
        self._live_clients = LiveClients(cluster, self.now, self, cluster.credentials.token if acl else "")
        self._poll()

    def close(self) -> None:
        """Kill the servers and cancel all in-flight requests immediately."""
        self.commands.close()
        self._cluster.kill_all()
        self.disconnect()

    def disconnect(self) -> None:
        """Close the connections and stop the threads. This waits for operator API requests that are in flight."""
        self.commands.close()
        self._live_clients.close()
        for pool in (self._requests, self._polls):
            pool.shutdown(cancel_futures=True)
        for reader in self._readers.values():
            reader.close()

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(self._cluster.nodes)

    @property
    def ids(self) -> Mapping[str, str]:
        return {name: node.plan.id for name, node in self._cluster.nodes.items()}

    def address(self, name: str) -> str:
        return self._cluster.nodes[name].plan.rpc_address

    def now(self) -> float:
        return self.meter.now()

    def wall_ns(self) -> int:
        return time.time_ns()

    def statuses(self) -> Mapping[str, ServerStatus | None]:
        with self._polling:
            return self._current_statuses()

    def _current_statuses(self) -> Mapping[str, ServerStatus | None]:
        started = time.monotonic()
        is_stale = started - self._polled > self._poll_s  # any status may have changed during a long call
        if is_stale:
            self._poll()
        statuses = {name: self._statuses.get(name) for name in self.names}
        if not self._cluster.plan.spec.program:
            return statuses
        cuts = {link for desired in self.faults.fault_state.desired.values() for link in desired.cuts}
        statuses = _with_followers(statuses, cuts)
        if is_stale:
            self.meter.polled.note(Window(started - self.meter.started, self.now()), statuses)
        return statuses

    def discard_statuses(self) -> None:
        with self._polling:
            self._polled = -inf

    def wait(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        return poll_until(predicate, limit_s, POLL_S, first_s=_FIRST_POLL_S)

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        return self.wait(predicate, limit_s)

    def is_up(self, name: str) -> bool:
        return self._cluster.nodes[name].state() != DEAD

    def halted(self, name: str) -> str:
        return "" if self.is_up(name) else self._cluster.nodes[name].failure()

    def restart(self, *names: str) -> None:
        if self._cluster.plan.spec.program and len(names) > 1:
            # A product starts slowly, so the first servers would elect a leader before the last one is launched.
            for name in names:
                self.faults.fault_state.before_restart(name)
            self._cluster.start_together(names)
        else:
            for name in names:
                self.faults.restart(name)

    def lost(self) -> None:
        return None

    def caption(self, kind: str, text: str) -> None:
        """Do nothing, because live servers have no trace."""

    def submit(self, name: str, request: ClientRequest) -> Ticket:
        sent = request_of(request, time.time_ns(), self.samples)
        return self.meter.timed(sent, lambda done: self._live_clients.request(name, sent, done))

    def call(self, name: str, request: Call) -> LiveCall:
        self.meter.note_call(request, self.ids)
        send = call_without_privileges if self._acl and not request.as_owner else call
        return LiveCall(self._requests.submit(send, self._cluster.nodes[name], request, self._cluster.credentials))

    def clients(self, group: ClientGroup, name: str) -> ClientRun:
        return self._live_clients.begin(group, name, f"{self._seed}/{name}", self.samples)

    def leader(self) -> str | None:
        leaders = [
            (status["term"], name) for name, status in self._statuses.items() if status and status["role"] == LEADER
        ]
        return max(leaders, default=(0, None))[1]

    def zone_of(self, name: str) -> str | None:
        return self.faults.zone_of.get(name)

    def messages(self) -> int:
        """Return the number of Raft messages received so far."""
        return self.faults.fault_state.counts()[("messages",)]

    def snapshot_installs(self) -> int:
        """Return the number of snapshots that a product's servers have installed so far."""
        return sum(node.snapshot_installs() for node in self._cluster.nodes.values() if isinstance(node, ProductNode))

    def longest_relay_stall_s(self) -> float:
        """Return the longest time that a product's relays have delayed its traffic because they couldn't run."""
        relays = (node.relay for node in self._cluster.nodes.values() if isinstance(node, ProductNode))
        return max((relay.longest_stall_s for relay in relays if relay is not None), default=0.0)

    def digest(self) -> str | None:
        return None

    def events(self) -> int | None:
        return None

    def logs(self, _name: str = "") -> str:
        return ""

    def _poll(self) -> None:
        """Poll the status of all servers in parallel.

        If there's a new leader, poll again, because its followers may have responded before they heard from it. Do the
        same if a running leader didn't respond, because a busy machine can delay one response past its timeout.
        """
        for _ in range(3):
            before = _ready_leaders(self._statuses)
            self._read_statuses()
            silent = (self._cluster.nodes.get(name) for name, _ in before if self._statuses[name] is None)
            is_late = any(node is not None and node.state() == RUNNING for node in silent)
            if not is_late and _ready_leaders(self._statuses) <= before:
                break
        if any(not hold.over for hold in self.faults.holds):
            self.faults.fault_state.refresh()
        self._polled = time.monotonic()

    def _read_statuses(self) -> None:
        """Update every server's status, except for a server that a `slow` fault keeps busy.

        Steps send their requests between polls, so waiting for such a server would slow them down to its pace. After
        `discard_statuses`, every status is current.
        """
        for name in list(self._status_reads):
            self._finish_read(name, 0.0)
        started = [name for name in self.names if name not in self._status_reads]
        self._status_reads |= {name: self._polls.submit(self._status, name) for name in started}
        for name in started:
            self._finish_read(name, POLL_S)

    def _finish_read(self, name: str, slow_timeout_s: float) -> None:
        read = self._status_reads[name]
        faults = self.faults.fault_state.desired.get(name)
        is_slow = faults is not None and faults.apply_s > 0
        was_discarded = self._polled == -inf
        if self._await_read(name) if was_discarded or not is_slow else wait([read], slow_timeout_s).done:
            self._statuses[name] = self._status_reads.pop(name).result()
        elif self._cluster.nodes[name].state() != RUNNING:
            self._statuses[name] = None

    def _await_read(self, name: str) -> bool:
        """Return whether the read finished. A thread that paused the server can't resume it until the poll ends."""
        read = self._status_reads[name]
        while not read.done() and self._cluster.nodes[name].state() == RUNNING:
            with suppress(TimeoutError):
                read.result(POLL_S)
                return True
        return read.done()

    def _status(self, name: str) -> ServerStatus | None:
        if self._cluster.nodes[name].state() != RUNNING:
            return None  # a paused server wouldn't respond
        if isinstance(node := self._cluster.nodes[name], ProductNode):
            # A product's status has only the keys that scenarios read.
            return node.status(self._cluster.credentials, STATUS_TIMEOUT_S)
        if name not in self._readers:
            self._readers[name] = StatusReader(node.plan.http_port, self._cluster.credentials)
        return self._readers[name].read()


class LiveCall:
    """An operator API request that runs in a background thread."""

    def __init__(self, future: Future[Reply]) -> None:
        self._future = future

    @property
    def reply(self) -> Reply | None:
        return self._future.result() if self._future.done() else None


def spec_of(scenario: Scenario) -> ClusterSpec:
    """Return the spec of a local cluster for the scenario, using free ports.

    The servers read all other settings from their fault files.
    """
    cluster = scenario.cluster
    settings = cluster.settings
    spec = ClusterSpec(
        nodes=cluster.nodes,
        names=cluster.names,
        http_port=0,
        rpc_port=0,
        raft_protocol=cluster.raft_protocol,
        faults=True,
        acl=cluster.acl,
        election_timeout_min_s=settings.election_timeout_min_s,
        election_timeout_max_s=settings.election_timeout_max_s,
        heartbeat_interval_s=settings.heartbeat_interval_s,
        config={"raftsim.peer_protocol": cluster.peer_protocol, **machine_config(scenario)},
    )
    if not scenario.on:
        return spec
    return replace(
        spec,
        program=scenario.on,
        raft_protocol=3,
        pre_vote=settings.pre_vote,
        autopilot=cluster.node_settings.autopilot,
        config=product_config(scenario),
    )


@contextmanager
def removed_after_kill(directory: str) -> Iterator[None]:
    """Make sure that the directory is removed even if this process is killed inside the block.

    A helper process removes it one second after the servers exit.
    """
    script = (  # renaming first frees the name for another cluster immediately
        "import os, shutil, sys, time; sys.stdin.read(); gone = f'{sys.argv[1]}~{os.getpid()}';"
        " os.rename(sys.argv[1], gone); time.sleep(1); shutil.rmtree(gone, True)"
    )
    command = [sys.executable, "-I", "-S", "-c", script, directory]
    with Popen(command, stdin=PIPE, stdout=DEVNULL, stderr=DEVNULL, start_new_session=True) as remover:
        try:
            yield
        finally:
            remover.kill()


def _with_followers(statuses: Mapping[str, ServerStatus | None], cuts: Pairs) -> dict[str, ServerStatus | None]:
    """Fill in each leader's `followers` from the followers' own statuses.

    A product's leader doesn't report its followers' progress.
    """

    def followers_of(leader: str) -> list[dict[str, object]]:
        followers: list[dict[str, object]] = []
        for status in statuses.values():
            if status is None or status["id"] == leader or status["leader"] != leader:
                continue
            follower = status["id"]
            if (leader, follower) not in cuts and (follower, leader) not in cuts:
                followers.append({"id": follower, "match_index": status["last_log_index"], "last_contact_s": 0.0})
        return followers

    completed = dict(statuses)
    for name, status in statuses.items():
        if status is not None:
            completed[name] = cast("ServerStatus", {**status, "followers": followers_of(status["id"])})
    return completed


def _ready_leaders(statuses: Mapping[str, ServerStatus | None]) -> set[tuple[str, int]]:
    return {(name, status["term"]) for name, status in statuses.items() if status is not None and status["ready"]}
