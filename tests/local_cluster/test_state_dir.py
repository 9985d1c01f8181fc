"""Test where the state directory and its clusters are found."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from raftsim.local_cluster.select_cluster import select_cluster
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names, existing_cluster, state_dir


@pytest.fixture
def old_cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    monkeypatch.delenv("RAFTSIM_HOME", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "xdg"))
    directory = tmp_path / ".local/state/raftsim/clusters/old"
    directory.mkdir(parents=True)
    yield directory
    for name in cluster_names():  # these are only empty directories, which the `home` fixture can't destroy
        shutil.rmtree(cluster_dir(name))


def test_new_clusters_go_to_xdg_state_home_and_old_ones_are_found(tmp_path: Path, old_cluster: Path) -> None:
    assert select_cluster(None) == old_cluster
    assert cluster_dir("new") == tmp_path / "xdg/raftsim/clusters/new"
    cluster_dir("new").mkdir(parents=True)
    assert cluster_names() == ["new", "old"]
    assert existing_cluster("old") == old_cluster


@pytest.mark.parametrize("value", ["", "relative"])
def test_invalid_xdg_state_home_is_ignored(old_cluster: Path, monkeypatch: pytest.MonkeyPatch, value: str) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", value)
    assert state_dir() == old_cluster.parents[1]


@pytest.mark.usefixtures("old_cluster")
def test_raftsim_home_overrides_other_locations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "own"))
    assert (state_dir(), cluster_names()) == (tmp_path / "own", [])
