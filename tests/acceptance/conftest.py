"""Fixtures for clusters of real processes: a new cluster for each test, or one that the tests of a file share."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec

ANY_PORT = 0


@contextmanager
def clusters_in(directory: Path) -> Iterator[Callable[..., LocalCluster]]:
    """Yields a function that starts clusters. Their processes end with the block, or at the latest with pytest."""
    clusters: list[LocalCluster] = []

    def start(nodes: int = 3, raft_protocol: int = 2, **options: Any) -> LocalCluster:
        spec = ClusterSpec(nodes, ANY_PORT, ANY_PORT, raft_protocol, **options)
        cluster = LocalCluster.create(directory / f"cluster-{len(clusters)}", spec, tied=True)
        clusters.append(cluster)
        cluster.start()
        assert cluster.await_leader(timeout_s=20), "no leader was elected"
        return cluster

    yield start
    for cluster in clusters:
        cluster.destroy()


@pytest.fixture
def new_cluster(tmp_path: Path) -> Iterator[Callable[..., LocalCluster]]:
    with clusters_in(tmp_path) as start:
        yield start


@pytest.fixture(scope="module")
def new_shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., LocalCluster]]:
    with clusters_in(tmp_path_factory.mktemp("shared")) as start:
        yield start


@pytest.fixture(scope="module")
def shared_cluster(new_shared_cluster: Callable[..., LocalCluster]) -> LocalCluster:
    """Three servers with a leader, for tests that neither stop a server nor change the members."""
    return new_shared_cluster()


@pytest.fixture
def cluster(new_cluster: Callable[..., LocalCluster]) -> LocalCluster:
    """Three servers with a leader."""
    return new_cluster()
