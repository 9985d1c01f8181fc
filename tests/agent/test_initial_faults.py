"""The faults and settings that an agent reads from faults.json at startup."""

import json
from pathlib import Path

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.initial_faults import read_initial_faults
from raftsim.agent.server_files import FAULTS
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.file_system import OS_FILES


async def test_faults_and_settings_are_loaded(tmp_path: Path) -> None:
    assert read_initial_faults(tmp_path, Settings(), NodeSettings(), OS_FILES)[1:] == (Settings(), NodeSettings())
    document = {"settings": {"max_append_entries": 1, "leader_wait_s": 2.0}, "links": {"cuts": [["a", "b"]]}}
    (tmp_path / FAULTS).write_text(json.dumps(document))
    faults, settings, node_settings = read_initial_faults(tmp_path, Settings(), NodeSettings(), OS_FILES)
    assert (settings.max_append_entries, node_settings.leader_wait_s) == (1, 2.0)
    assert faults.links.cuts == {("a", "b")}


@pytest.mark.parametrize(
    "text",
    [
        "{",
        "7",
        "[]",
        '{"nonsense": 1}',
        '{"settings": {"max_append_entries": 0}}',
        '{"settings": {"leader_wait_s": []}}',
    ],
)
async def test_invalid_file_error_includes_filename(text: str, tmp_path: Path) -> None:
    (tmp_path / FAULTS).write_text(text)
    with pytest.raises(ConfigError, match=FAULTS):
        read_initial_faults(tmp_path, Settings(), NodeSettings(), OS_FILES)


async def test_unreadable_faults_file_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "faults.json").mkdir()
    with pytest.raises(ConfigError, match=FAULTS):
        read_initial_faults(tmp_path, Settings(), NodeSettings(), OS_FILES)


async def test_faults_apply_without_the_leadership_log(tmp_path):
    document = {"leadership_log": str(tmp_path / "moved" / "log"), "links": {"cuts": [["a", "b"]]}}
    (tmp_path / FAULTS).write_text(json.dumps(document))
    faults, _, _ = read_initial_faults(tmp_path, Settings(), NodeSettings(), OS_FILES)
    assert faults.links.cuts == {("a", "b")}
