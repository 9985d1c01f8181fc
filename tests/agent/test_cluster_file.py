"""The stored format of cluster.json."""

import json

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.cluster_file import ClusterFile, read_cluster_file, write_cluster_file
from raftsim.agent.server_files import write_durably
from raftsim.agent.startup import BootstrapSettings
from raftsim.base import system
from raftsim.raft.config import Server, initial
from raftsim.server.discovery_view import Decision
from raftsim.server.history import History
from raftsim.server.storage.file_system import OS_FILES


def test_stored_format(tmp_path):
    settings = BootstrapSettings("a:1", expect=3, retry_join=("c:1", "b:1"))
    write_cluster_file(
        tmp_path, Decision("c", History("c"), initial([Server("a", "a:1")])), settings.recorded(), OS_FILES
    )
    assert json.loads((tmp_path / "cluster.json").read_text()) == {
        "cluster_id": "c",
        "first_servers": [{"id": "a", "address": "a:1"}],
        "settings": {"bootstrap_expect": 3, "retry_join": ["b:1", "c:1"], "address": "a:1"},
    }


def test_file_from_an_earlier_release_has_no_settings(tmp_path):
    (tmp_path / "cluster.json").write_text('{"cluster_id": "c", "first_servers": [{"id": "a", "address": "a:1"}]}')
    assert read_cluster_file(tmp_path, OS_FILES) == ClusterFile("c", (Server("a", "a:1"),), None)


@pytest.mark.parametrize("server", [{"id": "", "address": "a:1"}, {"id": "a", "address": ""}])
def test_server_needs_an_id_and_an_address(tmp_path, server):
    (tmp_path / "cluster.json").write_text(json.dumps({"cluster_id": "c", "first_servers": [server]}))
    with pytest.raises(ConfigError):
        read_cluster_file(tmp_path, OS_FILES)


def test_write_syncs_before_and_after_replacing_the_file(tmp_path, monkeypatch):
    (tmp_path / "file").write_text("old")
    synced = []
    monkeypatch.setattr(system, "sync", lambda _: synced.append({path.read_text() for path in tmp_path.iterdir()}))
    write_durably(tmp_path / "file", "new", OS_FILES)
    assert synced == [{"old", "new"}, {"new"}]
