"""`raftsim list` and its stored titles. `python -m tests.cli.commands.test_list` regenerates them."""

import json
from collections import ChainMap
from pathlib import Path

import pytest

from raftsim.base.data_files import bundled_directory
from raftsim.cli.commands import list as command
from raftsim.cli.main import main
from raftsim.scenario.library import DIRECTORY, groups, names
from raftsim.scenario.titles import TITLES, checksum, summarize

FILE = bundled_directory(DIRECTORY) / TITLES


def titles() -> dict[str, object]:
    paths = ChainMap(names(), *groups().values())
    return {checksum(paths[name]): summarize(name) for name in sorted(paths)}


def test_cached_titles_match_the_files() -> None:
    """A stale entry only costs time, because a changed file is parsed again."""
    stored, found = json.loads(FILE.read_text()), titles()
    same = stored.keys() & found.keys()
    assert {key: stored[key] for key in same} == {key: found[key] for key in same}
    assert len(same) > len(found) / 2, "run: python -m tests.cli.commands.test_list"


def test_only_changed_scenarios_are_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    stored = json.loads(FILE.read_text())
    text = next(path for path in names().values() if checksum(path) in stored).read_text()
    (tmp_path / DIRECTORY).mkdir()
    (tmp_path / DIRECTORY / "same.yaml").write_text(text)
    (tmp_path / DIRECTORY / "changed.yaml").write_text(f"{text}# changed\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "summarize", lambda _: {"title": "read"})
    command.list_.callback(as_json=True, on="")
    rows = {row["name"]: row["title"] for row in json.loads(capsys.readouterr().out)}
    assert rows["changed"] == "read" != rows["same"]


def test_list_describes_each_scenario(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "scenarios").mkdir()
    (folder / "scenarios" / "bridge.yaml").write_text("name: bridge\nabout: Mine. Yes.\nsteps: [{run: 1s}]\n")
    (folder / "scenarios" / "bad.yaml").write_text("name: bad\n")
    assert main(["list"]) == 0
    own, rest, *_ = capsys.readouterr().out.split("\n\n")
    assert own.splitlines() == [
        "In ./scenarios:",
        "  bad           (invalid: scenarios/bad.yaml:1:1: error: missing required key 'steps')",
        "  bridge  live  Mine",
    ]
    assert "\n  leader-crash " in rest
    assert "\n  bridge " not in rest
    assert main(["list", "-json"]) == 0
    found = {row["name"]: row for row in json.loads(capsys.readouterr().out)}
    assert found["bridge"] == {
        "name": "bridge", "file": "scenarios/bridge.yaml", "own": True, "title": "Mine", "paper": "", "live": True
    }  # fmt: skip
    assert not found["figure-8"]["own"]
    assert not found["figure-8"]["live"]


if __name__ == "__main__":
    rows = ",\n".join(f"{json.dumps(key)}: {json.dumps(row)}" for key, row in titles().items())
    FILE.write_text(f"{{\n{rows}\n}}\n")
