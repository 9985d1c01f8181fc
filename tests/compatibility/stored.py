"""Access to the stored data of earlier releases, and to the commands that read it."""

import json
import shutil
import tarfile
from collections.abc import Iterator
from contextlib import redirect_stdout
from io import BytesIO, TextIOWrapper
from pathlib import Path
from typing import Any

from raftsim.cli.main import main
from raftsim.trace.file import Record, TraceReader

HERE = Path(__file__).parent
RELEASES = sorted(path.parent for path in HERE.glob("*/home.tar.xz"))

# The data that record_commit.py records, and the inputs that it shares with the tests.
COMMIT_INPUTS = HERE / "commits"
COMMITS = sorted(path.parent for path in COMMIT_INPUTS.glob("*/home.tar.xz"))
LATEST = COMMIT_INPUTS / "8e799e862"  # the data of the latest release
STORED_HTTP_PORT = 14746  # the first of the stored clusters' ports, which end at 14767
SERVERS = {"n1": STORED_HTTP_PORT, "n2": STORED_HTTP_PORT + 10, "n3": STORED_HTTP_PORT + 20}  # with their HTTP ports
ADDRESSES = {name: f"127.0.0.1:{port + 1}" for name, port in SERVERS.items()}  # for RPC
PLAN_OPTIONS = ("-do=stop n1; start n1", "-seeds=1", "-json")
ZONES_RESULTS = {"run.json": ("run", "-seed=1", "-json"), "sweep.json": ("sweep", "-seeds=1..2", "-j=1", "-json")}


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


def unpack_home(release: Path, directory: Path) -> Path:
    """Unpack a release's state directory (RAFTSIM_HOME), and update the paths in its files."""
    with tarfile.open(release / "home.tar.xz") as archive:
        archive.extractall(directory)
    home = directory / "home"
    for path in home.rglob("*.json"):
        path.write_text(path.read_text().replace("HOME", str(home)))
    return home


def copy(release: Path, directory: Path, *names: str) -> None:
    """Copy files of a release to `directory`."""
    for name in names:
        shutil.copy(release / name, directory)
