"""Runs an earlier commit's code from `git archive`, and collects the files that it writes."""

import json
import os
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Iterable
from pathlib import Path

from tests.compatibility.releases import REPOSITORY, archive_of
from tests.compatibility.stored import COMMIT_INPUTS, STORED_HTTP_PORT

PORT_OPTIONS = (f"-http-port={STORED_HTTP_PORT}", f"-rpc-port={STORED_HTTP_PORT + 1}")
SWAP_STATE = "raftsim.server.storage.quorum_recovery._swap_state"  # where a recovery starts to replace the log

EXIT_AT_CALL = """
import os
import sys
from unittest.mock import patch
from raftsim.cli.main import main

with patch(sys.argv[1], lambda *_, **__: os._exit(0)):
    main(sys.argv[2:])
sys.exit(f"{sys.argv[1]} wasn't called")
"""


class CommitRunner:
    """Runs the code of `commit` in the scratch directory `work`, and writes its data to `output`."""

    def __init__(self, commit: str, work: Path, output: Path) -> None:
        self._commit = commit
        self.work = work
        self.output = output
        self.source = work / "source"
        self.home = work / "home"
        self.environment = os.environ | {
            "PYTHONPATH": str(self.source),
            "RAFTSIM_HOME": str(self.home),
            "NOMAD_ADDR": f"http://127.0.0.1:{STORED_HTTP_PORT}",
        }

    def check_out(self) -> None:
        with archive_of(self._commit) as source:
            source.extractall(self.source)
        for scenario in COMMIT_INPUTS.glob("*.yaml"):
            shutil.copy(scenario, self.work)

    def archive_home(self, directory: Path, servers: Iterable[str]) -> None:
        directory.mkdir(exist_ok=True)
        contents = {name: self._describe_server(name) for name in servers}
        with tarfile.open(directory / "home.tar.xz", "w:xz") as archive:
            for path in self.home.rglob("*.json"):
                path.write_text(path.read_text().replace(str(self.home), "HOME"))
            (self.work / "servers.json").write_text(json.dumps(contents))
            archive.add(self.work / "servers.json", "servers.json")
            archive.add(self.home, "home", filter=lambda file: None if file.name.endswith("agent.log") else file)

    def _describe_server(self, name: str) -> dict[str, object]:
        state = self.raftsim("operator", "raft", "state", self.data_of(name))
        return {"state": json.loads(state), "log": [json.loads(line) for line in self.log_of(name)]}

    def log_of(self, name: str) -> list[str]:
        return self.raftsim("operator", "raft", "logs", self.data_of(name)).splitlines()

    def data_of(self, name: str) -> Path:
        return self.home / "clusters" / "stored" / name / "data"

    def includes(self, commit: str) -> bool:
        """Return whether the recorded commit is `commit` or a later one, and so has the formats that `commit` has."""
        command = ["git", "-C", str(REPOSITORY), "merge-base", "--is-ancestor", commit, self._commit]
        return subprocess.run(command, check=False).returncode == 0

    def save(self, name: str, text: str) -> None:
        (self.output / name).write_text(text)

    def raftsim(self, *words: object, stdin: str | None = None) -> str:
        return self.python("-m", "raftsim", *words, stdin=stdin)

    def python(self, *words: object, stdin: str | None = None) -> str:
        command = [sys.executable, *map(str, words)]
        options = {"cwd": self.work, "env": self.environment, "timeout": 120}
        return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, text=True, check=True, **options).stdout

    def interrupt_at(self, function: str, *words: object) -> None:
        """Run a raftsim command, which exits without any cleanup when it calls `function`."""
        self.python("-c", EXIT_AT_CALL, function, *words)

    def restore_paths(self) -> None:
        """Make the state directory usable again after `archive_home`, which removes its path from the files."""
        for path in self.home.rglob("*.json"):
            path.write_text(path.read_text().replace("HOME", str(self.home)))
