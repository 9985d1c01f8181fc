"""Operates and observes the local servers of a rehearsal, using their names in the plan."""

import json
import signal
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.agent.free_ports import free_ports
from raftsim.agent.process import RUNNING
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import FAILURES, PROBE_KEY, ProductNode
from raftsim.network.addresses import LOOPBACK, join_address
from raftsim.ops.plan.live.local_model import LocalIdentity, name_suffix
from raftsim.ops.plan.live.programs import Programs
from raftsim.ops.plan.live.results import Observation
from raftsim.products.hashicorp.endpoints import AGENT_JOIN
from raftsim.products.programs import adapter_of
from raftsim.scenario.live.live_api import call
from raftsim.scenario.live.live_target import removed_after_kill
from raftsim.scenario.model.operator_calls import Call

_STOP_TIMEOUT_S: Final = 60.0  # a server that takes longer is killed, as a service manager would do
_WRITE_TIMEOUT_S: Final = 3.0
_POLL_S: Final = 0.25
_OWN_WRITE: Final = json.dumps({"Items": {"value": "-"}})


@contextmanager
def local_servers(spec: ClusterSpec, names: Mapping[str, str], programs: Programs) -> Iterator[Servers]:
    """Start the spec's servers, and prepare the others in `names`. Raises ClusterError.

    Leaving the block kills all servers and removes their files.
    """
    with (
        TemporaryDirectory(prefix="raftsim-plan-", ignore_cleanup_errors=True) as directory,
        removed_after_kill(directory),
    ):
        cluster = LocalCluster.create(Path(directory) / "cluster", spec, tied=True, adapter_of=adapter_of)
        try:
            cluster.start()
            for local_name in names.values():
                if local_name not in cluster.nodes:
                    cluster.register(local_name)
            yield Servers(cluster, names, programs)
        finally:
            with DeferredSignals():
                cluster.kill_all()


class Servers:
    """The servers of a rehearsal. Methods raise ClusterError if a server doesn't start or respond as it should."""

    def __init__(self, cluster: LocalCluster, names: Mapping[str, str], programs: Programs) -> None:
        self.programs = programs
        self.home = cluster.directory.parent
        self._cluster = cluster
        self._nodes = {name: cluster.nodes[local_name] for name, local_name in names.items()}
        self._next_ports: dict[str, int] = {}  # the Raft ports of servers that are about to move
        self._observed = Observation()
        self._commit_index = 0  # the leader's, at the last observation
        for node in self._nodes.values():
            if isinstance(node, ProductNode):
                node.auto_unseal = False  # Unsealing is a step of the runbook.

    def node(self, name: str) -> ClusterNode:
        return self._nodes[name]

    # Observations

    def running(self) -> list[str]:
        return [name for name, node in self._nodes.items() if node.state() == RUNNING]

    def observe(self) -> Observation:
        """Query all servers. Without a leader, the members are the last ones that a leader reported."""
        name_of = {node.plan.id: name for name, node in self._nodes.items()}
        statuses = self._cluster.status()
        leader = leader_of(statuses)
        responses = [status.raft for status in statuses if status.raft is not None]
        if leader is None or leader.raft is None or not leader.raft["configuration"]["committed"]:
            responding = frozenset(name_of[response["id"]] for response in responses if response["id"] in name_of)
            return replace(self._observed, up=responding, leader="")
        leader_id = leader.raft["id"]
        members = leader.raft["configuration"]["servers"]
        votes = {name_of.get(member["id"], member["id"]): member["voter"] for member in members}
        self._observed = Observation(
            voters=frozenset(name for name, is_voter in votes.items() if is_voter),
            non_voters=frozenset(name for name, is_voter in votes.items() if not is_voter),
            up=frozenset(
                name_of.get(response["id"], response["id"]) for response in responses if response["leader"] == leader_id
            ),
            leader=name_of.get(leader_id, leader_id),
            behind=frozenset(
                name_of.get(response["id"], response["id"])
                for response in responses
                if response["commit_index"] < self._commit_index
            ),
        )
        self._commit_index = leader.raft["commit_index"]
        return self._observed

    def write(self, name: str) -> bool:
        """Send a write to a server, and return whether the cluster committed it."""
        node = self._nodes[name]
        if isinstance(node, ProductNode):
            return node.has_majority(_WRITE_TIMEOUT_S)
        try:
            status, _, _ = node.send(
                "PUT", f"/v1/var/{PROBE_KEY}", _OWN_WRITE, self._cluster.credentials, _WRITE_TIMEOUT_S
            )
        except FAILURES:
            return False
        return status == 200

    def identity(self, name: str) -> LocalIdentity:
        """Return the identity of a running member."""
        node = self._nodes[name]
        id = node.retry(node.listed_id, "has no ID") if isinstance(node, ProductNode) else node.plan.id
        return LocalIdentity(id, node.plan.name + name_suffix(self.programs), node.plan.rpc_address)

    def cli_variables(self, name: str) -> dict[str, str]:
        """Return the environment variables that point the product's CLI at a server."""
        variables = self._cluster.environment(self._nodes[name].plan.http_address)
        return {variable: value for variable, value in variables.items() if value}

    def api_url(self, name: str) -> str:
        return f"http://{self._nodes[name].plan.http_address}"

    def peer_url(self, name: str) -> str:
        """Return a server's Raft URL. After `prepare_move`, that's the URL that it will move to."""
        port = self._next_ports.get(name, self._nodes[name].plan.rpc_port)
        return f"http://{join_address(LOOPBACK, port)}"

    # Actions

    def stop(self, name: str, *, leaves: bool = False) -> None:
        """Stop a server gracefully. Local servers are configured to leave the cluster on SIGINT."""
        node = self._nodes[name]
        node.signal(signal.SIGINT if leaves else signal.SIGTERM)
        if not node.wait(_STOP_TIMEOUT_S):
            node.kill()

    def kill(self, name: str) -> None:
        self._nodes[name].kill()

    def power_off(self, name: str) -> None:
        if name in self.running():
            self._nodes[name].power_off()

    def wipe(self, name: str) -> None:
        node = self._nodes[name]
        node.kill()
        if node.raft_dir.exists():
            node.wipe()

    def start(self, name: str) -> None:
        """Start a server, unless it's already running."""
        if name not in self.running():
            self._cluster.restart(self._nodes[name].plan.name)

    def unseal(self, name: str) -> None:
        node = self._nodes[name]
        if isinstance(node, ProductNode):
            node.retry(node.unseal, "didn't unseal")

    def provision(self, name: str, *, joins: bool) -> None:
        """Start a new server. Unless `joins` is set, it waits for a command that joins it to the cluster."""
        node = self._nodes[name]
        if isinstance(node, ProductNode):
            node.auto_join = joins
        self.start(name)
        if joins and not isinstance(node, ProductNode):
            self._join(name)

    def prepare_move(self, name: str) -> None:
        """Choose the address that a server will move to."""
        self._next_ports[name] = free_ports(LOOPBACK, 1)[0]

    def move(self, name: str, *, joins: bool) -> None:
        """Start a server at a new address. If `joins` is set, it's also given another server's address."""
        self._cluster.readdress(self._nodes[name].plan.name, self._next_ports.pop(name, 0))
        if joins:
            self._join(name)

    def send(self, name: str, request: Call) -> None:
        """Send an operator request, or the product's equivalent. The caller checks whether it took effect."""
        call(self._nodes[name], request, self._cluster.credentials)

    def _join(self, name: str) -> None:
        others = [other for other in self.running() if other != name and other in self._observed.voters]
        if others:
            self.send(name, Call("PUT", f"{AGENT_JOIN}?address={self._nodes[others[0]].plan.rpc_address}"))

    def await_observation(self, holds: Callable[[Observation], bool], within_s: float) -> Observation:
        """Return the first observation for which `holds` is true, or the last one if the time runs out."""
        deadline = time.monotonic() + within_s
        while not holds(observation := self.observe()) and time.monotonic() < deadline:
            time.sleep(_POLL_S)
        return observation
