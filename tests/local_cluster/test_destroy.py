"""`raftsim cluster destroy` on clusters whose files are corrupt or missing."""

import json
import shutil
import subprocess
import sys

import pytest

from raftsim.agent.process import DEAD, RUNNING, ProcessId
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.state_dir import cluster_dir
from tests.cli.terminal import COMMAND, run

pytestmark = pytest.mark.live


def create(name="default", **options):
    return LocalCluster.create(cluster_dir(name), ClusterSpec(nodes=1, http_port=0, rpc_port=0, **options))


def destroy(name="default"):
    ended = run("cluster", "destroy", f"-name={name}")
    assert ended.code == 0, ended.err
    return ended.out


def test_empty_directory_from_an_interrupted_creation():
    cluster_dir("default").mkdir(parents=True)
    assert "raftsim cluster start -name=default" in run("cluster", "status").err
    destroy()
    assert not cluster_dir("default").exists()


@pytest.mark.parametrize("content", [b"", b"\xff\xfe", b"[]", b'{"spec": 1, "nodes": []}', None], ids=repr)
def test_every_file_is_corrupt(content, tmp_path):
    kept = tmp_path / "data" / "n1" / "kept"
    kept.mkdir(parents=True)
    directory = create(data_dir=str(tmp_path / "data")).directory
    for name in ("cluster.json", "owner", "lock", "doings.jsonl", "n1/pid", "n1/agent.json"):
        (directory / name).unlink(missing_ok=True)
        if content is None:
            (directory / name).mkdir()
        else:
            (directory / name).write_bytes(content)
    (directory / "n1" / "data").symlink_to(kept.parent)
    (directory / "n1").chmod(0)
    destroy()
    assert not directory.exists()
    assert kept.exists()


def test_data_directory_inside_the_cluster_directory_is_kept():
    data = cluster_dir("default") / "mine"
    directory = create(data_dir=str(data)).directory
    (data / "n1" / "server").mkdir(parents=True)
    assert str(data) in destroy()
    assert list(directory.iterdir()) == [data]
    assert (data / "n1" / "server").exists()
    shutil.rmtree(directory)


@pytest.mark.parametrize("is_plan_corrupt", [False, True])
@pytest.mark.parametrize("place", ["mine", "data", "n1/data", "deep/inside", "."])
def test_data_directory_inside_is_kept_whole_and_survives_a_second_destroy(place, is_plan_corrupt):
    data = cluster_dir("default") / place
    directory = create(data_dir=str(data)).directory
    (data / "n1" / "server").mkdir(parents=True)
    kept = [data / "n1" / "server" / "node-id", *([data / "notes.txt"] if data != directory else [])]
    for path in kept:
        path.touch()
    if is_plan_corrupt:
        (directory / "cluster.json").write_text("{")
        (directory / "n1" / "agent.json").write_text("{")
    for _ in range(2):
        assert f"kept the data in {data})" in destroy()
        assert all(path.exists() for path in kept)
        assert not (directory / "cluster.json").exists()
    shutil.rmtree(directory)


def test_default_data_directory_is_deleted_without_a_plan():
    directory = create().directory
    (directory / "n1" / "data" / "server" / "raft").mkdir(parents=True)
    (directory / "cluster.json").write_text("{")
    destroy()
    assert not directory.exists()


def test_other_processes_are_not_signaled():
    directory = create().directory
    with subprocess.Popen([sys.executable, "-I", "-S", "-c", "input()"], stdin=subprocess.PIPE) as other:
        (directory / "n1" / "pid").write_text(str(ProcessId.of(other.pid)))
        destroy()
        other.communicate(b"\n")
    assert other.returncode == 0


@pytest.mark.integration
def test_copy_leaves_the_original_running_and_a_renamed_cluster_is_stopped():
    cluster = create()
    cluster.start()
    process = cluster.nodes["n1"].process()
    shutil.copytree(cluster.directory, cluster_dir("copy"))
    destroy("copy")
    assert process.state() == RUNNING
    cluster.directory.rename(cluster_dir("renamed"))
    destroy("renamed")
    assert process.state() == DEAD


@pytest.mark.integration
def test_paused_server_without_any_files_is_stopped():
    subprocess.run([*COMMAND, "cluster", "start", "-nodes=1", "-http-port=0", "-rpc-port=0"], check=True)
    [server] = json.loads(run("cluster", "status", "-json").out)
    process = ProcessId.of(server["pid"])
    assert run("cluster", "node", "pause", "n1").code == 0
    shutil.rmtree(cluster_dir("default"))
    destroy()
    assert process.state() == DEAD
