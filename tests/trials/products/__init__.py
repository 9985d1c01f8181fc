"""Build a healthy cluster of any product."""

from pathlib import Path

from tests.trials.cluster import Cluster
from tests.trials.cluster_spec import ClusterSpec
from tests.trials.products.consul import ConsulCluster
from tests.trials.products.etcd import EtcdCluster
from tests.trials.products.nomad import NomadCluster
from tests.trials.products.vault import VaultCluster
from tests.trials.truth import Truth, measure
from tests.trials.waiting import wait_for

_CLUSTERS: dict[str, type[Cluster]] = {
    "nomad": NomadCluster,
    "consul": ConsulCluster,
    "vault": VaultCluster,
    "etcd": EtcdCluster,
}


def build_cluster(spec: ClusterSpec, directory: Path) -> tuple[Cluster, Truth]:
    """Start a cluster, and return it with its state once every server replicates. Raises SetupError."""
    cluster = _CLUSTERS[spec.product](spec, directory)
    initial_servers = [cluster.new_server(name, joining=False) for name in spec.names[: spec.voters]]
    for server in initial_servers:
        cluster.start(server)
    cluster.initialize()
    for name in spec.names[spec.voters :]:
        cluster.add_server(name, voter=False)

    def healthy_state() -> Truth | None:
        truth = measure(cluster)
        is_complete = len(truth.voters) == spec.voters and len(truth.replicating) == len(spec.names)
        return truth if truth.writable and is_complete else None

    return cluster, wait_for(healthy_state, "a healthy cluster", 90)
