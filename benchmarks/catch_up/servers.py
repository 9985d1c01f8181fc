"""Give raftsim, Nomad, and etcd clusters one interface for the catch-up benchmark."""

import base64
import json
import re
from abc import ABC, abstractmethod
from dataclasses import replace
from pathlib import Path
from typing import Any, ClassVar

from benchmarks.catch_up.case import NEVER, Case, compaction_policy
from benchmarks.processes import ask
from benchmarks.raftsim_system import DEFAULTS
from benchmarks.systems import wait_for
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import BACKEND_HOST
from raftsim.local_cluster.credentials import NO_CREDENTIALS
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import REQUEST_S, ProductNode, decoded
from raftsim.network.addresses import LOOPBACK
from raftsim.products.etcd.endpoints import RANGE
from raftsim.products.etcd.node import Etcd
from raftsim.products.nomad.node import Nomad
from raftsim.products.programs import find_program
from raftsim.server.status_types import ServerStatus


def status_of(node: ClusterNode) -> ServerStatus:
    return wait_for(lambda: node.status(NO_CREDENTIALS), f"the status of {node.plan.name}")


class Servers(ABC):
    """The operations that differ between systems."""

    program: ClassVar[str] = ""  # the executable that must be on the PATH, if any

    @abstractmethod
    def create(self, directory: Path, case: Case) -> LocalCluster:
        """Create a cluster whose servers listen behind the relay, without starting it."""

    def prepare(self, cluster: LocalCluster, follower: ClusterNode, case: Case) -> None:  # noqa: B027 - optional
        """Apply the settings that can only be changed at runtime."""

    @abstractmethod
    def put(self, node: ClusterNode, key: str, value: str) -> None:
        """Write a key. Raises an exception in `product_node.FAILURES`."""

    def has_key(self, node: ClusterNode, key: str) -> bool:
        """Return whether the server can read the key from its own state."""
        return ask(node.plan.http_port, "GET", f"/v1/var/{key}?stale") is not None

    @abstractmethod
    def has_compacted(self, node: ClusterNode) -> bool:
        """Return whether the server has taken a snapshot and truncated its log."""

    @abstractmethod
    def has_installed_snapshot(self, follower: ClusterNode) -> bool: ...


class RaftsimServers(Servers):
    def create(self, directory: Path, case: Case) -> LocalCluster:  # noqa: ARG002 - see `prepare`
        config = {"addresses.rpc": BACKEND_HOST, "advertise.rpc": LOOPBACK}
        return LocalCluster.create(directory, replace(DEFAULTS, config=config), tied=True)

    def prepare(self, cluster: LocalCluster, follower: ClusterNode, case: Case) -> None:
        for node in cluster.nodes.values():
            threshold = NEVER if node is follower else case.snapshot_threshold
            _put_json(node, "/v1/raftsim/compaction", compaction_policy(threshold))

    def put(self, node: ClusterNode, key: str, value: str) -> None:
        _put_json(node, f"/v1/var/{key}", {"Items": {"value": value}})

    def has_compacted(self, node: ClusterNode) -> bool:
        return status_of(node)["snapshot_index"] > 0

    def has_installed_snapshot(self, follower: ClusterNode) -> bool:
        return self.has_compacted(follower)  # It never takes a snapshot itself.


def _put_json(node: ClusterNode, path: str, body: object) -> None:
    status, content, _ = node.send("PUT", path, json.dumps(body), NO_CREDENTIALS, REQUEST_S)
    decoded(status, content)


class _ProductServers(Servers):
    adapter: ClassVar[type[ProductNode]]
    compacted: ClassVar[bytes]  # a pattern for the log line that follows a truncation

    def create(self, directory: Path, case: Case) -> LocalCluster:
        program = find_program(self.program)
        keys = self.adapter.snapshot_keys(program)
        spec = replace(
            DEFAULTS,
            program=program,
            raft_protocol=3,
            relays=False,
            election_timeout_min_s=1.0,  # the default of both products
            election_timeout_max_s=2.0,
            config=keys.config(case.snapshot_threshold, trailing_entries=1) if keys else {},
        )
        return LocalCluster.create(directory, spec, tied=True, adapter_of=lambda _: self.adapter)

    def put(self, node: ClusterNode, key: str, value: str) -> None:
        assert isinstance(node, ProductNode)
        node.request_json(*node.write_request(key, value))

    def has_compacted(self, node: ClusterNode) -> bool:
        return re.search(self.compacted, node.log_path.read_bytes()) is not None

    def has_installed_snapshot(self, follower: ClusterNode) -> bool:
        assert isinstance(follower, ProductNode)
        return follower.snapshot_installs() > 0


class _RelayedNomad(Nomad):
    def configuration(self) -> dict[str, Any]:
        """Put only the RPC port behind the relay. Gossip bypasses the slow link."""
        return super().configuration() | {"addresses": {"rpc": BACKEND_HOST}}


class NomadServers(_ProductServers):
    program = "nomad"
    adapter = _RelayedNomad
    compacted = rb"snapshot complete up to"


class _RelayedEtcd(Etcd):
    snapshot_installed = rb"restored snapshot \[index"  # etcd serves the data before it logs that it has finished.

    @property
    def peer_host(self) -> str:
        return BACKEND_HOST


class EtcdServers(_ProductServers):
    program = "etcd"
    adapter = _RelayedEtcd
    compacted = rb"(?i)compacted raft log"

    def has_key(self, node: ClusterNode, key: str) -> bool:
        query = {"key": base64.b64encode(key.encode()).decode(), "serializable": True}
        return "kvs" in (ask(node.plan.http_port, "POST", RANGE, json.dumps(query)) or {})


RAFTSIM = "raftsim"
SYSTEMS: dict[str, Servers] = {RAFTSIM: RaftsimServers(), "Nomad": NomadServers(), "etcd": EtcdServers()}
