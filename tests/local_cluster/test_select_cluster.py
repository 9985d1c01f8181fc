"""Choosing among several local clusters."""

import os

import pytest

from raftsim.agent.process import ProcessId
from raftsim.local_cluster.cluster_spec import ClusterSpec, make_plan
from raftsim.local_cluster.errors import NoCluster
from raftsim.local_cluster.select_cluster import select_cluster
from raftsim.local_cluster.state_dir import cluster_dir


def create(name, http_port):
    directory = cluster_dir(name)
    directory.mkdir(parents=True)
    make_plan(ClusterSpec(http_port=http_port), directory).save(directory)


@pytest.fixture(autouse=True)
def demo_and_drill(tmp_path, monkeypatch):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.setenv("NOMAD_ADDR", "http://127.0.0.1:7010")
    create("demo", 6000)
    create("drill", 7000)


def test_address_selects_a_cluster():
    without_plan = cluster_dir("corrupt")
    without_plan.mkdir()
    assert select_cluster(None).name == "drill"
    without_plan.rmdir()  # the cleanup opens every cluster


def test_explicit_name_and_default_cluster_take_precedence():
    assert select_cluster("demo").name == "demo"
    create("default", 8000)
    assert select_cluster(None).name == "default"


def test_running_drill_at_the_address_takes_precedence_over_the_default_cluster(monkeypatch):
    create("default", 9000)
    create("drill-9000", 9000)
    owner = cluster_dir("drill-9000") / "owner"
    owner.write_text(f"{ProcessId.of(os.getpid())}\n")
    elsewhere = select_cluster(None).name
    monkeypatch.setenv("NOMAD_ADDR", "http://127.0.0.1:9010")
    during_drill = select_cluster(None).name
    owner.unlink()
    assert (elsewhere, during_drill, select_cluster(None).name) == ("default", "drill-9000", "default")


def test_ambiguous_or_unknown_address_selects_nothing(monkeypatch):
    create("other", 7000)
    with pytest.raises(NoCluster):
        select_cluster(None)
    monkeypatch.delenv("NOMAD_ADDR")
    with pytest.raises(NoCluster):
        select_cluster(None)
