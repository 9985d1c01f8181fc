"""Choosing among several local clusters."""

import os
import shutil

import pytest

from raftsim.agent.process import ProcessId
from raftsim.local_cluster.cluster_spec import ClusterSpec, load_plan, make_plan
from raftsim.local_cluster.errors import ClusterError, NoCluster
from raftsim.local_cluster.select_cluster import Purpose, select_cluster, select_name
from raftsim.local_cluster.state_dir import cluster_dir
from raftsim.products.registry import ADDRESS_VARIABLES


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


def selected(purpose):
    return select_name(None, ADDRESS_VARIABLES, purpose)


def record_start(name, at_s, process=""):
    pid = cluster_dir(name) / "n2" / "pid"
    pid.parent.mkdir(exist_ok=True)
    pid.write_text(f"{process}\n")
    os.utime(pid, (at_s, at_s))


@pytest.mark.parametrize(
    ("variable", "address"),
    [
        ("NOMAD_ADDR", "http://127.0.0.1:7010"),
        ("NOMAD_ADDR", "https://user:secret@LocalHost.:7000/v1/"),
        ("NOMAD_ADDR", "http://0.0.0.0:7020"),
        ("NOMAD_ADDR", "http://[::ffff:7f00:1]:7000"),
        ("CONSUL_HTTP_ADDR", "127.0.0.1:7000"),
        ("ETCDCTL_ENDPOINTS", "http://[,127.0.0.1:7000, 127.0.0.1:7010"),
    ],
)
def test_address_takes_precedence_over_default_and_protects_its_data(monkeypatch, variable, address):
    create("default", 8000)
    monkeypatch.delenv("NOMAD_ADDR")
    monkeypatch.setenv(variable, address)
    assert selected(Purpose.USE) == "drill"
    assert selected(Purpose.START) == selected(Purpose.CREATE) == "default"
    for purpose in (Purpose.WIPE, Purpose.DESTROY):
        with pytest.raises(ClusterError, match=f"{variable} points at cluster drill"):
            selected(purpose)
    assert {select_name("demo", ADDRESS_VARIABLES, purpose) for purpose in Purpose} == {"demo"}


@pytest.mark.parametrize("address", ["", "http://127.0.0.1:8000", "http://127.0.0.1:1", "http://example.com:7000", ":"])
def test_default_is_selected_if_no_other_cluster_is_at_the_address(monkeypatch, address):
    create("default", 8000)
    monkeypatch.setenv("NOMAD_ADDR", address)
    assert {selected(purpose) for purpose in Purpose} == {"default"}


def test_start_never_infers_a_cluster():
    shutil.rmtree(cluster_dir("demo"))
    assert (selected(Purpose.USE), selected(Purpose.START)) == ("drill", "default")


def test_address_of_a_deleted_server_still_selects_its_cluster():
    create("default", 8000)
    load_plan(cluster_dir("drill")).without("n2").save(cluster_dir("drill"))
    assert selected(Purpose.USE) == "drill"


def test_wipe_follows_the_address_if_there_is_no_default():
    assert selected(Purpose.WIPE) == "drill"


def test_shared_address_belongs_to_the_cluster_that_ran_last():
    create("default", 7000)
    record_start("default", 10)
    record_start("drill", 20)
    assert selected(Purpose.USE) == "drill"
    with pytest.raises(ClusterError):
        selected(Purpose.DESTROY)
    record_start("default", 10, ProcessId.of(os.getpid()))
    purposes = {selected(purpose) for purpose in Purpose}
    record_start("default", 10)  # The cleanup would kill this process.
    assert purposes == {"default"}


def test_corrupt_cluster_may_be_the_one_at_the_address():
    create("default", 8000)
    plan = cluster_dir("drill") / "cluster.json"
    plan.write_text("garbage")
    with pytest.raises(ClusterError, match="may point at cluster drill"):
        selected(Purpose.DESTROY)
    shutil.rmtree(plan.parent)  # The cleanup opens every cluster.


def test_running_drill_at_the_address_takes_precedence_over_the_default_cluster(monkeypatch):
    create("default", 9000)
    create("drill-9000", 9000)
    owner = cluster_dir("drill-9000") / "owner"
    owner.write_text(f"{ProcessId.of(os.getpid())}\n")
    monkeypatch.delenv("NOMAD_ADDR")
    elsewhere = select_cluster(None).name
    monkeypatch.setenv("NOMAD_ADDR", "http://127.0.0.1:9010")
    during_drill = select_cluster(None).name
    wiped = selected(Purpose.WIPE)
    owner.unlink()
    assert (elsewhere, during_drill, select_cluster(None).name) == ("default", "drill-9000", "default")
    assert wiped == "drill-9000"


def test_ambiguous_or_unknown_address_selects_nothing(monkeypatch):
    create("other", 7000)
    with monkeypatch.context() as environment:
        environment.delenv("NOMAD_ADDR")
        with pytest.raises(NoCluster):
            select_cluster(None)
    create("default", 8000)
    with pytest.raises(NoCluster, match="-name=drill or -name=other"):
        select_cluster(None)
