"""Access to the stored data of earlier releases, and to the commands that read it."""

import json
import shutil
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from io import BytesIO, TextIOWrapper
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from raftsim.bughunt.plans.plan_file import plan_text, read_plan
from raftsim.cli.main import main
from raftsim.trace.file import Record, TraceReader
from tests.agent import processes
from tests.polling import wait_until

HERE = Path(__file__).parent
RELEASES = sorted(path.parent for path in HERE.glob("*/home.tar.xz"))

# The data that record_commit.py records, and the inputs that it shares with the tests.
COMMIT_INPUTS = HERE / "commits"
COMMITS = sorted(path.parent for path in COMMIT_INPUTS.glob("*/home.tar.xz"))
LATEST = COMMIT_INPUTS / "8e799e862"  # the data of the latest release
STORED_HTTP_PORT = 14746  # the first of the stored clusters' ports, which end at 14777
SERVERS = {"n1": STORED_HTTP_PORT, "n2": STORED_HTTP_PORT + 10, "n3": STORED_HTTP_PORT + 20}  # with their HTTP ports
ADDRESSES = {name: f"127.0.0.1:{port + 1}" for name, port in SERVERS.items()}  # for RPC
PLAN_OPTIONS = ("-do=stop n1; start n1", "-seeds=1", "-json")
ZONES_RESULTS = {"run.json": ("run", "-seed=1", "-json"), "sweep.json": ("sweep", "-seeds=1..2", "-j=1", "-json")}
COMPARISON = ("sweep", "failover.yaml", "-set=cluster.nodes=3,5", "-seeds=1..2", "-j=1", "-dir=comparison", "-json")


def raftsim(*words: object, code: int = 0) -> str:
    """Run a command, check its exit code, and return its output."""
    printed = TextIOWrapper(BytesIO(), encoding="utf-8")
    with redirect_stdout(printed):
        found = main([str(word) for word in words])
    printed.seek(0)
    text = printed.read()
    assert found == code, text
    return text


def read(path: Path) -> Any:
    return json.loads(path.read_text())


def parse_yaml(text: str) -> Any:
    return YAML(typ="safe").load(text)


def has_all_of(found: Any, stored: Any) -> bool:
    """Return whether two JSON values are equal, except that objects in `found` may have additional keys."""
    if isinstance(found, dict) and isinstance(stored, dict):
        return all(key in found and has_all_of(found[key], value) for key, value in stored.items())
    if isinstance(found, list) and isinstance(stored, list):
        return len(found) == len(stored) and all(map(has_all_of, found, stored))
    return bool(found == stored)


def field_names(value: Any) -> Iterator[str]:
    """Yield `Type.field` for each field of every recorded object in `value`."""
    if isinstance(value, dict):
        yield from (f"{value.get('type')}.{key}" for key in value)
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from field_names(item)


def log_of(data_dir: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in raftsim("operator", "raft", "logs", data_dir).splitlines()]


def records_of(trace: Path) -> list[Record]:
    """Read a whole trace. The reader checks that no event is missing."""
    with TraceReader(str(trace)) as reader:
        return list(reader)


def check_swarm_plan(file: Path, words: str) -> None:
    """Check that a plan has each of these words, is written back with all of its keys, and passes."""
    assert [word for word in words.split() if word not in file.read_text()] == []
    assert has_all_of(parse_yaml(plan_text(read_plan(str(file)).plan, file.name)), parse_yaml(file.read_text()))
    assert "PASS" in raftsim("run", file)


def unpack_home(release: Path, directory: Path) -> Path:
    """Unpack a release's state directory (RAFTSIM_HOME), and update the paths in its files."""
    with tarfile.open(release / "home.tar.xz") as archive:
        archive.extractall(directory)
    home = directory / "home"
    for path in home.rglob("*.json"):
        path.write_text(path.read_text().replace("HOME", str(home)))
    return home


def unpack_cluster(recording: Path, directory: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Unpack a state directory, make it the current one, and return the directory of its cluster."""
    home = unpack_home(recording, directory)
    monkeypatch.setenv("RAFTSIM_HOME", str(home))
    return home / "clusters" / "stored"


@contextmanager
def started_cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Start the unpacked cluster on its stored ports, waiting while another test uses them. Destroy it afterward."""
    monkeypatch.setenv("NOMAD_ADDR", f"http://127.0.0.1:{STORED_HTTP_PORT}")
    try:
        wait_until(lambda: processes.raftsim("cluster", "start", "-name=stored").returncode == 0)
        yield
    finally:
        assert processes.raftsim("cluster", "destroy", "-name=stored").returncode == 0


def copy(release: Path, directory: Path, *names: str) -> None:
    """Copy files of a release to `directory`."""
    for name in names:
        shutil.copy(release / name, directory)
