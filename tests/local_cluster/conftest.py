"""Gives every test its own state directory, and stops the clusters in it afterwards."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.state_dir import cluster_names, existing_cluster
from raftsim.products.programs import adapter_of


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    directory = tmp_path / "home"
    monkeypatch.setenv("RAFTSIM_HOME", str(directory))
    yield directory
    for name in cluster_names():
        LocalCluster.open(existing_cluster(name), adapter_of=adapter_of).destroy()
