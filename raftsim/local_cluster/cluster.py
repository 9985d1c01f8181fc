"""A local cluster: its directory and its nodes' processes.

    DIRECTORY/cluster.json      the cluster's plan (see cluster_spec.py)
    DIRECTORY/owner             the process that the nodes are tied to, if any
    DIRECTORY/incomplete        exists in place of the plan while the cluster is being created or deleted
    DIRECTORY/doings.jsonl      the action log (see action_log.py)
    DIRECTORY/history/NODE.log  the events from a deleted node's logs (see history.py)
    DIRECTORY/recovery.*        a recovery's lock and journal (see recovery.py)
    DIRECTORY/tls/              certificates, if TLS is enabled
    DIRECTORY/token             the owner token, if ACLs are enabled (see credentials.py)
    DIRECTORY/gossip-key        the key that servers use to authenticate each other
    DIRECTORY/live-view         what the servers' status pages link to (see live_view.py)
    DIRECTORY/requests/NODE     asks the owner to restart a node, since only the owner's children exit with it
    DIRECTORY/NODE/             see local_node.py

All state lives in these files, so any process can open the directory and act on the nodes. Changes hold the
directory's lock (see cluster_lock.py).
"""

import os
import random
import re
import secrets
import shutil
import signal
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property, lru_cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, TypeGuard

from raftsim.agent.client_environment import client_environment
from raftsim.agent.config_values import MAX_SERVERS, new_gossip_key
from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.agent.process import DEAD, PAUSED, RUNNING, ProcessId, poll_until
from raftsim.base import system
from raftsim.base.mount_points import remove_directory
from raftsim.local_cluster import action_log
from raftsim.local_cluster.certificates import Certificates
from raftsim.local_cluster.cluster_lock import cluster_lock
from raftsim.local_cluster.cluster_spec import (
    INCOMPLETE,
    ClusterSpec,
    NodePlan,
    Plan,
    has_plan,
    load_plan,
    make_plan,
    mark_incomplete,
)
from raftsim.local_cluster.cluster_status import NodeStatus, query_all
from raftsim.local_cluster.credentials import GOSSIP_KEY, TOKEN, Credentials, read_secret, write_secret
from raftsim.local_cluster.errors import ClusterError, NoCluster
from raftsim.local_cluster.fault_file import (
    NO_LINK_FAULTS,
    faults_file_of,
    prepare_fault_file,
    store_faults,
    unsent_faults,
)
from raftsim.local_cluster.gossip_key import require_key
from raftsim.local_cluster.history import was_member
from raftsim.local_cluster.interrupted_changes import (
    CHANGING_STATE,
    WIPING,
    end_unrecorded_process,
    finish_changes,
    is_marked,
    marked,
)
from raftsim.local_cluster.live_view import live_view_path
from raftsim.local_cluster.local_node import ClusterNode, read_process
from raftsim.local_cluster.log_corruption import corrupt_offsets
from raftsim.local_cluster.membership import selectable, with_membership
from raftsim.local_cluster.node_faults import cut_off, cut_peers, end_faults, send_faults
from raftsim.local_cluster.port_conflicts import FREE_PORTS, explain_start_failure
from raftsim.local_cluster.state_dir import state_dir_hint
from raftsim.machine.acl_records import digest

if TYPE_CHECKING:  # Only an adapter imports this class, whose relays need asyncio.
    from raftsim.local_cluster.product_node import ProductNode


READY_TIMEOUT_S = 30.0
_EXTRA_TIMEOUT_PER_NODE_S = 2.0  # nodes that start together compete for the CPU
STOP_TIMEOUT_S = 5.0
_REQUESTS = "requests"  # the directory in which other processes ask the owner to restart nodes
_POLL_S = 0.05
_NOT_UTF_8 = re.compile(r"[\udc80-\udcff]")  # surrogates that represent non-UTF-8 bytes in a filename
LEADER = "leader"
FOLLOWER = "follower"
SELECTORS = (LEADER, FOLLOWER)  # the same selectors as in scenarios
_NUMBERED_FOLLOWER = re.compile(r"follower:([1-9][0-9]?)")

MakeNode = Callable[[NodePlan, Path], ClusterNode]
AdapterLookup = Callable[[str], type["ProductNode"]]  # maps a program to the node class that runs it


class LocalCluster:
    """A cluster and the actions on its nodes. Methods raise ClusterError with a user-facing message if they fail.

    `make_node` creates a node from its plan and directory. By default, each node runs as a separate process.
    `adapter_of` is required for a cluster that runs another product's program.
    """

    def __init__(
        self,
        directory: Path,
        plan: Plan,
        *,
        tied: bool,
        make_node: MakeNode | None = None,
        adapter_of: AdapterLookup | None = None,
    ) -> None:
        self.directory = directory
        self.plan = plan
        self._make_node = make_node or partial(ClusterNode, tied=tied)
        adapter = _adapter(plan.spec, adapter_of)
        self._ids_are_names = adapter is not None and adapter.ids_are_names
        if adapter is not None:
            self._make_node = partial(adapter, spec=plan.spec, nodes=lambda: [*self.nodes.values()])
        self.nodes: dict[str, ClusterNode] = {
            node.name: self._make_node(node, directory / node.name) for node in plan.nodes
        }
        self.is_tied = tied
        self._certificates = Certificates(directory) if plan.spec.tls else None
        # Reading the history is too slow for every poll, and the result only changes with the configuration.
        self._was_member = lru_cache(MAX_SERVERS)(lambda name, index: was_member(directory, self.plan, name, index))

    @classmethod
    def create(
        cls,
        directory: Path,
        spec: ClusterSpec,
        *,
        tied: bool = False,
        make_node: MakeNode | None = None,
        adapter_of: AdapterLookup | None = None,
    ) -> LocalCluster:
        """Create a cluster in `directory` without starting it. If `tied` is set, its nodes exit with this process."""
        with cluster_lock(directory, makes_directory=True):
            if any(directory.iterdir()):
                raise ClusterError(f"{directory} already exists")
            try:
                data = Path(spec.data_dir or directory)
                if _NOT_UTF_8.search(str(data)):  # the path is written to configuration files, which must be UTF-8
                    raise ClusterError(f"the path {data} isn't valid UTF-8{state_dir_hint(data)}")
                (directory / INCOMPLETE).touch()
                adapter = _adapter(spec, adapter_of)
                plan = make_plan(spec, directory, ids_are_names=adapter is not None and adapter.ids_are_names)
                cluster = cls(directory, plan, tied=tied, make_node=make_node, adapter_of=adapter_of)
                cluster._write_first_files()
                plan.save(directory)
                (directory / INCOMPLETE).unlink()
            except BaseException as error:
                shutil.rmtree(directory, ignore_errors=True)
                if isinstance(error, OSError):
                    raise ClusterError(f"{error.filename or directory}: {error.strerror}") from None
                raise
        return cluster

    def _write_first_files(self) -> None:
        spec = self.plan.spec
        if self._certificates is not None:
            self._certificates.create()
        if spec.acl:
            write_secret(self.directory / TOKEN, secrets.token_urlsafe())
        write_secret(self.directory / GOSSIP_KEY, new_gossip_key())
        for node in self.nodes.values():
            self._write_config(node)
            node.starts_new_cluster = spec.nodes == 1
            node.faults_path.unlink(missing_ok=True)  # may be left over from an earlier cluster in this directory
        if self.is_tied:
            (self.directory / "owner").write_text(f"{ProcessId.of(os.getpid())}\n")

    @classmethod
    def open(cls, directory: Path, *, adapter_of: AdapterLookup | None = None) -> LocalCluster:
        """Open the cluster in `directory`, whether or not it's running."""
        if not has_plan(directory) and directory.is_dir():
            with cluster_lock(directory):  # Another command may be creating or deleting it.
                pass
        return cls(directory, load_plan(directory), tied=False, adapter_of=adapter_of)

    def adopt(self, plan: Plan) -> None:
        """Switch to a plan in which nodes were added, moved, or deleted. Other threads may be using `nodes`."""
        nodes = {}
        for node_plan in plan.nodes:
            name = node_plan.name
            nodes[name] = self.nodes.get(name) or self._make_node(node_plan, self.directory / name)
            nodes[name].plan = node_plan
        self.plan, self.nodes = plan, nodes

    def owner(self) -> ProcessId | None:
        """Return the process that the nodes are tied to, if it's running and isn't the current process."""
        return None if self.is_tied else owner_of(self.directory)

    def keep(self) -> None:
        """Take over the cluster of a killed owner, so that the next demo or drill doesn't delete it."""
        self._require_unowned()
        (self.directory / "owner").unlink(missing_ok=True)

    def start(self, skip: Collection[str] = ()) -> list[str]:
        """Start the stopped nodes that aren't in `skip`, and return their names. If one fails, they all stop again."""
        self._require_unowned()
        with self.locked():
            self.end_unsettled_processes()
            for node in self.nodes.values():
                with suppress(ClusterError):  # A server that doesn't respond mustn't keep the others down.
                    send_faults(node, {}, self.credentials)
            dead = [node for name, node in self.nodes.items() if node.state() == DEAD and name not in skip]
            is_new = not any(node.has_data() for node in self.nodes.values())
            try:
                self._start(dead)
                if dead and _runs_product(dead[0]):
                    dead[0].await_formed()
                elif is_new:  # A fault that comes right after the start must not interrupt discovery.
                    poll_until(self._has_finished_discovery, READY_TIMEOUT_S, _POLL_S)
            except ClusterError as error:
                has_never_run = is_new and not action_log.read(self.directory)
                message = explain_start_failure(self.directory, self.plan, str(error), is_new=has_never_run)
                raise ClusterError(message) from None
        names = [node.plan.name for node in dead]
        self._log_action(action_log.START, *names)
        return names

    def end_unsettled_processes(self) -> None:
        """Kill the processes that an interrupted command left starting or stopping, which may be about to exit."""
        with self.locked():
            for node in self.nodes.values():
                if is_marked(node, CHANGING_STATE) and node.state() != DEAD:
                    node.kill()

    def start_stopped(self, skip: Collection[str] = ()) -> list[str]:
        """Like `start`, but ask the cluster's owner to restart the nodes, or take over from a killed owner."""
        if not self.owner():
            self.keep()
            return self.start(skip)
        return [self.restart(name) for name, node in self.nodes.items() if node.state() == DEAD and name not in skip]

    def _has_finished_discovery(self) -> bool:
        """Return whether every initial server has its initial configuration, or one of them has stopped running."""
        statuses = self.status()[: len(self.plan.initial_nodes)]
        if any(status.process != RUNNING for status in statuses):
            return True
        return all(status.raft and status.raft["configuration"]["servers"] for status in statuses)

    def stop(self) -> None:
        """Stop all nodes with SIGTERM, falling back to SIGKILL after `STOP_TIMEOUT_S`."""
        self._require_unowned()
        with self.locked():
            running = [name for name, node in self.nodes.items() if node.state() != DEAD]
            self._stop(list(self.nodes.values()))
        self._log_action(action_log.STOP, *running)

    def kill_all(self) -> None:
        for node in self.nodes.values():
            with suppress(ClusterError):  # raised if a killed process is slow to exit, which is harmless here
                node.kill()

    def destroy(self) -> None:
        """Stop all nodes and remove the cluster's directory. A user-specified data directory is kept."""
        with self.locked():
            self.stop()
            # Deleting a request would tell its sender that it was handled, so cancel them all in one step first.
            with suppress(OSError):
                (self.directory / _REQUESTS).rename(self.directory / f"{_REQUESTS}.cancelled")
            mark_incomplete(self.directory)
            remove_directory(self.directory)

    def kill(self, selector: str) -> str:
        """Kill a node's process. Like the other single-node actions, this returns the node's name."""
        node = self.select(selector)
        if not node.kill():
            raise ClusterError(f"{node.plan.name} is not running")
        return self._log_node_action(action_log.CRASH, node)

    def power_off(self, selector: str) -> str:
        """Silence a node until it's restarted, as if its host had lost power."""
        with self.locked():
            node = self.select(selector)
            node.power_off()
        return self._log_node_action(action_log.POWER_OFF, node)

    def stop_node(self, selector: str) -> str:
        """Stop one node with SIGTERM, falling back to SIGKILL after `STOP_TIMEOUT_S`."""
        with self.locked():
            node = self.select(selector)
            self._stop([node])
        return self._log_node_action(action_log.STOP, node)

    def add(
        self,
        name: str = "",
        prepare: Callable[[], object] = lambda: None,
        raft_protocol: int | None = None,
        *,
        is_joining: bool = False,
    ) -> NodePlan:
        """Start a new node, which waits for an operator to add it to the cluster.

        `prepare` is called after the node's files are written but before it starts. `raft_protocol` is the cluster's
        by default. With `is_joining`, the plan records that the node is meant to become a voter.
        """
        with self.locked():
            added = self.register(name, prepare, raft_protocol, is_joining=is_joining)
            if isolated := [self.nodes[name] for name in self.isolated()]:
                cut_off(self.nodes[added.name], isolated, self.credentials)
            self._start([self.nodes[added.name]])
        self._log_action(action_log.START, added.name)
        return added

    def register(
        self,
        name: str = "",
        prepare: Callable[[], object] = lambda: None,
        raft_protocol: int | None = None,
        *,
        is_joining: bool = False,
    ) -> NodePlan:
        """Choose a new node's ID and ports and write its files, without starting it. Then call `prepare`."""
        self._require_unowned()
        with self.locked():
            if not any(status.raft for status in self.status()):
                raise ClusterError("can't add a server: no server is responding")
            self.plan = load_plan(self.directory).with_added_node(
                self.directory, name, raft_protocol, ids_are_names=self._ids_are_names
            )
            added = self.plan.nodes[-1]
            if is_joining:
                self.plan = replace(self.plan, joining=added.name)
            node = self.nodes[added.name] = self._make_node(added, self.directory / added.name)
            try:
                self.plan.save(self.directory)  # first, because a start writes the missing files of a planned node
                self._write_config(node)
                if raft_protocol:
                    node.configure({"server.raft_protocol": raft_protocol})
                if not self.plan.spec.program:
                    node.write_id()
                prepare()
            except OSError as error:
                raise ClusterError(f"{error.filename or self.directory}: {error.strerror}") from None
        return added

    def readdress(self, selector: str, rpc_port: int = 0) -> NodePlan:
        """Restart a node on a different RPC port, keeping its data. Pass 0 to use any free port."""
        self._require_unowned()
        with self.locked():
            node = self.select(selector)
            plan = self.plan.with_new_rpc_port(node.plan.name, rpc_port)
            old = node.plan
            try:
                node.move_to(next(moved for moved in plan.nodes if moved.name == old.name))
                self._stop([node])
                plan.save(self.directory)
            except OSError as error:
                node.plan = old
                raise ClusterError(f"{error.filename or self.directory}: {error.strerror}") from None
            self.plan = plan
            self._start([node])
        self._log_action(action_log.READDRESS, node.plan.name)
        return node.plan

    def wipe(self, selector: str) -> str:
        """Kill a node and delete its Raft state. The node stays down until it's restarted."""
        with self.locked():
            node = self.select(selector)
            if not node.is_powered_off():  # Its host stays silent.
                node.kill()
            with marked([node], WIPING):
                node.wipe()
                store_faults(node, {"disk": {}})  # The new disk is healthy.
        return self._log_node_action(action_log.WIPE, node)

    def restart(self, selector: str) -> str:
        """Restart a node with its existing data, or start it if it's down."""
        if self.owner():
            node = self.select(selector)
            self._ask_owner_to_restart(node)  # the owner takes the lock, and logs the action
            return node.plan.name
        with self.locked():
            node = self.select(selector)
            self._stop([node])
            self._start([node])
        return self._log_node_action(action_log.RESTART, node)

    def start_together(self, names: Sequence[str]) -> None:
        """Launch these stopped nodes at the same time, and wait until they're ready, with or without a leader."""
        self._require_unowned()
        with self.locked():
            self._start([self.nodes[name] for name in names])
        self._log_action(action_log.START, *names)

    def pause(self, selector: str) -> str:
        """Pause a node's process with SIGSTOP. Its connections stay open."""
        return self._log_node_action(action_log.PAUSE, self._signal(selector, system.SIGSTOP, RUNNING, PAUSED))

    def resume(self, selector: str) -> str:
        """Resume a paused node."""
        node = self._signal(selector, system.SIGCONT, PAUSED, RUNNING)
        self._log_node_action(action_log.RESUME, node)
        if unsent_faults(node):
            with self.locked():
                send_faults(node, {}, self.credentials)
        return node.plan.name

    def isolate(self, selector: str) -> str:
        """Isolate a node from all other nodes, even later ones, until `heal` is called. Clients can still reach it."""
        with self.locked():
            node = self.select(selector)
            cut_off(node, [other for other in self.nodes.values() if other is not node], self.credentials)
            action_log.note_isolation(self.directory, node.plan.name)
        return node.plan.name

    def isolated(self) -> list[str]:
        """Return the nodes that `isolate` cut off since the links were last healed."""
        logged = action_log.isolated(self.directory)  # A reboot clears the faults without an entry in the log.
        return [name for name, node in self.nodes.items() if name in logged and cut_peers(node, self.credentials)]

    def heal(self) -> list[str]:
        """Clear all link faults, even on nodes that are paused or down, and return the running nodes' names."""
        with self.locked():
            running = [name for name, node in self.nodes.items() if node.state() == RUNNING]
            self._log_action(action_log.HEAL, next(iter([*running, *self.nodes])))
            end_faults(self.nodes.values(), NO_LINK_FAULTS, self.credentials)
        return running

    def select(self, selector: str) -> ClusterNode:
        """Look up a node by name, or a member by role. `follower` is a random one, and `follower:1` is the first."""
        numbered = _NUMBERED_FOLLOWER.fullmatch(selector)
        if selector not in SELECTORS and not numbered:
            if selector not in self.nodes:
                raise ClusterError(f"unknown server {selector!r} (choose from {', '.join([*self.nodes, *SELECTORS])})")
            return self.nodes[selector]
        statuses = self.status()
        members = selectable(statuses)
        if selector == LEADER:
            matches = [leader] if (leader := leader_of(members)) else []
        else:
            matches = [status for status in members if status.role == FOLLOWER]
        if numbered:
            matches = matches[int(numbered[1]) - 1 :][:1]
        if not matches:
            error_type = NoCluster if all(status.process == DEAD for status in statuses) else ClusterError
            raise error_type(f"the cluster currently has no {selector}")
        return self.nodes[random.choice(matches).name]

    def status(self) -> list[NodeStatus]:
        """Return the status of every node, in plan order."""
        nodes = list(self.nodes.values())
        ids = {node.plan.name: node.plan.id for node in nodes}
        return with_membership(query_all(nodes, self.credentials), ids, self._was_member)

    def entry_point(self) -> NodeStatus:
        """Return the first server that can serve a client, or else the one that's most likely to."""
        statuses = self.status()
        members = selectable(statuses)
        leader = leader_of(members)

        def suitability(status: NodeStatus) -> tuple[bool, ...]:
            raft, node = status.raft, self.nodes[status.name]
            # An isolated server still reports a leader until its election timeout expires.
            reaches_majority = bool(raft) and 2 * len(cut_peers(node, self.credentials)) < len(statuses)
            has_current_leader = bool(raft and raft["leader"] and leader and status.term == leader.term)
            return status.process == RUNNING, status in members, reaches_majority, has_current_leader

        return max(statuses, key=suitability)

    @cached_property
    def credentials(self) -> Credentials:
        """The credentials for requests to the servers. Raises ClusterError."""
        tls = self._certificates.context if self._certificates else None
        return Credentials(tls, read_secret(self.directory / TOKEN))

    def environment(self, http_address: str) -> dict[str, str]:
        """Return the environment variables that point CLI commands at the server at `http_address`."""
        for node in self.nodes.values():
            if _runs_product(node) and node.plan.http_address == http_address:
                return node.client_environment()
        if self._certificates is None:
            return client_environment(f"http://{http_address}")
        return client_environment(f"https://{http_address}", **self._certificates.environment())

    def await_leader(self, timeout_s: float) -> NodeStatus | None:
        """Wait for a leader that's connected to all reachable nodes. On timeout, return any leader, or None.

        The wait also ends if another command stops the cluster.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            statuses = self.status()
            leader = leader_of(statuses)
            if (leader and knows_all_members(leader, statuses)) or time.monotonic() > deadline:
                return leader
            if not self.is_tied and all(status.process == DEAD for status in statuses):
                with self.locked():  # The other command may be restarting them.
                    if self.is_stopped():
                        return None
            time.sleep(_POLL_S)

    def is_stopped(self) -> bool:
        return all(node.state() == DEAD for node in self.nodes.values())

    def serve_requests(self) -> None:
        """Handle restart requests from other processes. The owner calls this periodically, and only it can."""
        if not self.is_tied:
            return
        for name in sorted(self.nodes):
            request = self._request_path(name)
            if request.exists():
                # If the node fails to start, the requesting process reads the reason from the node's log.
                with suppress(ClusterError):
                    self.restart(name)
                request.unlink(missing_ok=True)

    def _log_action(self, what: str, *names: str) -> None:
        """Log an action. `raftsim record` turns this log into a scenario."""
        for name in names:
            action_log.note(self.directory, action_log.Action(time.time(), what, name))

    def _log_node_action(self, what: str, node: ClusterNode) -> str:
        """Log an action on one node and return the node's name."""
        self._log_action(what, node.plan.name)
        return node.plan.name

    def _write_config(self, node: ClusterNode) -> None:
        if _runs_product(node):  # a product node writes its own configuration on every start
            node.directory.mkdir()
            return
        config = self.plan.agent_config(node.plan)
        if self._certificates:
            config["tls"] = self._certificates.agent_block()
        if self.credentials.token:
            config["raftsim"]["owner"] = digest(self.credentials.token)
        config["raftsim"]["live_view_file"] = str(live_view_path(self.directory))
        key = read_secret(self.directory / GOSSIP_KEY)
        if key and "encrypt" not in config["server"]:
            config["server"]["encrypt"] = key
            # Without ACLs, the HTTP API is open to everyone anyway, so a server without the key may also join.
            config["raftsim"].setdefault("encrypt_verify", self.plan.spec.acl)
        node.write_config(config)

    def _ask_owner_to_restart(self, node: ClusterNode) -> None:
        old_process = node.process()
        request = self._request_path(node.plan.name)
        request.parent.mkdir(exist_ok=True)
        request.touch()
        deadline = time.monotonic() + READY_TIMEOUT_S + STOP_TIMEOUT_S
        while request.exists():
            is_abandoned = not self.owner() or time.monotonic() > deadline
            if is_abandoned and request.exists():
                request.unlink(missing_ok=True)
                raise ClusterError(
                    f"can't restart {node.plan.name}: the process that owns the cluster isn't responding"
                )
            time.sleep(_POLL_S)
        if not request.parent.exists():  # a drill destroys its cluster as soon as it's healthy
            raise ClusterError(f"cluster {self.directory.name} has shut down, along with its servers")
        if node.process() == old_process or node.state() == DEAD:
            raise ClusterError(f"{node.plan.name} failed to start: {node.failure()}")

    def _request_path(self, name: str) -> Path:
        return self.directory / _REQUESTS / name

    def _signal(self, selector: str, number: signal.Signals, before: str, after: str) -> ClusterNode:
        node = self.select(selector)
        state = node.state()
        if state != before or not node.signal(number):
            raise ClusterError(f"{node.plan.name} is {state}, not {before}")
        poll_until(lambda: node.state() != before, STOP_TIMEOUT_S, _POLL_S)
        if node.state() != after:
            raise ClusterError(f"{node.plan.name} is {node.state()}, not {after}")
        return node

    def _start(self, nodes: Sequence[ClusterNode]) -> None:
        for node in nodes:
            with suppress(OSError):  # The mark needs a directory. Writing the configuration reports any error.
                node.directory.mkdir(exist_ok=True)
        with marked(nodes, CHANGING_STATE):
            self._launch(nodes)

    def _launch(self, nodes: Sequence[ClusterNode]) -> None:
        launched: list[ClusterNode] = []
        try:
            for node in nodes:
                if not (node.runs_product or node.has_config()):  # Its directory was deleted.
                    self._write_config(node)
                finish_changes(node)
            self._prepare_empty_nodes(nodes)
            require_key(self.directory, nodes, self.nodes.values())
            for node in nodes:
                prepare_fault_file(node)
                with DeferredSignals():  # A process can't be stopped until its PID is recorded.
                    node.launch()
                    launched.append(node)
            deadline = time.monotonic() + READY_TIMEOUT_S + _EXTRA_TIMEOUT_PER_NODE_S * (len(nodes) - 1)
            for node in launched:
                self._await_ready(node, deadline)
                node.starts_new_cluster = False
        except BaseException as error:
            for node in launched:
                node.abandon()
            if isinstance(error, OSError):
                raise ClusterError(f"can't start a server: {error}") from None
            raise

    def _await_ready(self, node: ClusterNode, deadline: float) -> None:
        try:
            node.await_ready(deadline)
        except ClusterError as error:
            disk = faults_file_of(node).get("disk")  # A user can edit the file.
            if not ((isinstance(disk, dict) and disk.keys() - {"sync", "slow"}) or corrupt_offsets(node)):
                raise
            command = f"raftsim cluster heal -all -name={self.directory.name}"
            raise ClusterError(f"{error}. Its disk has an injected fault. To clear it, run '{command}'") from None

    def last_holders_of_data(self) -> list[str]:
        """Return the added servers that keep the initial servers from bootstrapping, if all of those are wiped."""
        holders = [node.plan for node in self.nodes.values() if node.has_data()]
        if self.plan.spec.program or any(holder in self.plan.initial_nodes for holder in holders):
            return []
        return [holder.name for holder in holders]

    def _prepare_empty_nodes(self, nodes: Sequence[ClusterNode]) -> None:
        """Keep wiped initial servers from bootstrapping a new cluster while a server that was added later has data.

        Their configuration doesn't list the added servers, so they couldn't find the cluster on their own. A server
        that only joins also needs its ID back, in case its whole data directory is gone. After a deletion, the
        remaining servers only bootstrap if none has data, because they aren't the ones that formed the cluster.
        """
        added = [node for node in self.nodes.values() if node.plan not in self.plan.initial_nodes]
        if not (added or self.plan.deleted) or self.plan.spec.program:
            return
        may_bootstrap = not any(node.has_data() for node in (self.nodes.values() if self.plan.deleted else added))
        for node in nodes:
            if node not in added and not node.has_data():
                node.set_bootstrap_settings(self.plan.agent_config(node.plan, may_bootstrap=may_bootstrap))
            if not node.has_data():
                node.write_id()

    def _stop(self, nodes: Sequence[ClusterNode]) -> None:
        with marked(nodes, CHANGING_STATE):
            for node in nodes:
                if node.signal(signal.SIGTERM):
                    node.signal(system.SIGCONT)  # a paused process handles SIGTERM only after SIGCONT
            deadline = time.monotonic() + STOP_TIMEOUT_S
            for node in nodes:
                if not node.wait(max(0.0, deadline - time.monotonic())):
                    node.kill()

    def _require_unowned(self) -> None:
        if not self.is_tied:
            require_unowned(self.directory)

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Keep other threads and processes from changing the cluster, and adopt the changes that they've made.

        This can be nested. Don't ask the cluster's owner to restart a node meanwhile, because it needs the lock.
        """
        with cluster_lock(self.directory) as is_outermost:
            if is_outermost and not self.is_tied:
                if (plan := load_plan(self.directory)) != self.plan:
                    self.adopt(plan)
                for node in self.nodes.values():
                    end_unrecorded_process(node)
            yield


def require_unowned(directory: Path) -> None:
    """Raise ClusterError if a running demo or drill owns the cluster."""
    if owner := owner_of(directory):
        raise ClusterError(
            f"this cluster is owned by a running raftsim {owner_command(directory)} (pid {owner.pid}) and stops when "
            f"that exits. To restart one server, run 'raftsim cluster node restart -name={directory.name} NODE'"
        )


def is_temporary(directory: Path) -> bool:
    """Return whether the cluster belongs to a demo or a drill, which may have been killed."""
    if not (directory / "owner").exists():
        return False
    # Before 0.5.0, `cluster start` left the file in place when it took over from a killed owner.
    starts = [action.node for action in action_log.read(directory) if action.what == action_log.START]
    return owner_of(directory) is not None or len(starts) == len(set(starts))


def owner_command(directory: Path) -> str:
    return "drill" if directory.name.startswith("drill-") else "demo"


def owner_of(directory: Path) -> ProcessId | None:
    """Return the process that the nodes in `directory` are tied to, or None if it isn't running."""
    owner = read_process(directory / "owner")
    return owner if owner and owner.state() != DEAD else None


def _runs_product(node: ClusterNode) -> TypeGuard[ProductNode]:
    return node.runs_product


def _adapter(spec: ClusterSpec, adapter_of: AdapterLookup | None) -> type[ProductNode] | None:
    """Return the node class for the spec's program, or None for raftsim's own servers."""
    if not spec.program:
        return None
    if adapter_of is None:
        raise ClusterError(f"this cluster runs {spec.program}, but no adapter was provided")
    return adapter_of(spec.program)


def remove_abandoned(directory: Path) -> None:
    """Remove the directory left behind by a killed owner. Raises ClusterError if the cluster is still wanted."""
    owner = owner_of(directory)
    if owner:
        raise ClusterError(
            f"a demo or drill is already running on this HTTP port (pid {owner.pid}); press Ctrl-C in its terminal, "
            f"or {FREE_PORTS}"
        )
    if has_plan(directory) and not is_temporary(directory):
        raise ClusterError(
            f"cluster {directory.name} already exists, and keeps its data. To leave it alone, {FREE_PORTS}. "
            f"To delete it, run 'raftsim cluster destroy -name={directory.name}'"
        )
    shutil.rmtree(directory, ignore_errors=True)


def leader_of(statuses: Sequence[NodeStatus]) -> NodeStatus | None:
    """Return the leader. If several servers claim leadership, return the one with the highest term."""
    leaders = [status for status in statuses if status.role == LEADER]
    return max(leaders, key=lambda status: status.term, default=None)


def knows_all_members(leader: NodeStatus, statuses: Sequence[NodeStatus]) -> bool:
    """Return whether the leader knows the names of all reachable members, which it learns when they connect."""
    assert leader.raft is not None
    reachable = {status.rpc_address for status in statuses if status.raft is not None}
    return all(
        server["name"] or server["address"] not in reachable for server in leader.raft["configuration"]["servers"]
    )
