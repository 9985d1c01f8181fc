"""The installed `nomad` CLI behaves the same against raftsim as against Nomad 1.11.3."""

import os
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from tests.docs.pages import REPOSITORY
from tests.docs.play import differences

pytestmark = [
    pytest.mark.live,
    pytest.mark.products,
    pytest.mark.skipif(shutil.which("nomad") is None, reason="nomad isn't on the PATH"),
]
KEY = r"Key       State   Create Time           Publish Time\n[0-9a-f]{8}  active  \S+Z  <none>\n"
LINES = [  # a command line, its exit code, and a regular expression for the beginning of its output
    ("operator raft list-peers", 0, r"Node +ID +Address +State +Voter +RaftProtocol\nn1\.global +\S+ +\S+ +\w+ +true"),
    ("operator api /v1/job/x", 0, "job not found"),
    ("status", 0, "No running jobs\n"),
    ("status web", 1, 'Unable to resolve ID: "web"\n'),
    ("eval list", 0, "No evals found\n"),
    ("deployment list", 0, "No deployments found\n"),
    ("alloc status 12345678", 1, r'No allocation\(s\) with prefix or id "12345678" found\n'),
    ("service list", 0, "No service registrations found\n"),
    ("plugin status", 0, "Container Storage Interface\nNo CSI plugins\n"),
    ("node status", 0, "No nodes registered\n"),
    (
        "node pool list",
        0,
        "Name +Description\nall +Node pool with all nodes in the cluster.\ndefault +",
    ),
    ("scaling policy list", 0, "No policies found\n"),
    ("license get", 1, "Error getting license: Nomad Enterprise only endpoint\n"),
    ("job stop web", 1, r'No job\(s\) with prefix or ID "web" found\n'),
    ("namespace apply -description=x team", 0, 'Successfully applied namespace "team"!\n'),
    ("namespace list", 0, "Name +Description\ndefault +Default shared namespace\nteam +x\n"),
    ("namespace delete team", 0, 'Successfully deleted namespace "team"!\n'),
    ("operator root keyring rotate -now", 0, KEY),
    ("operator root keyring list", 0, r"Key +State +Create Time +Publish Time\n([0-9a-f]{8}  (in)?active .*\n){2}"),
    ("operator root keyring remove nope", 1, r"error: Unexpected response code: 500 \(root key not found\)\n"),
    ("var put -force -out=none app/one user=bob", 0, 'Created variable "app/one" with modify index \\d+\n'),
    ("""var list -out=terse -filter 'VariableMetadata.Path matches "^app/"'""", 0, r"Filter queries .*\napp/one\n"),
    ("operator snapshot save it.snap", 0, "State file written to it.snap\n"),
    ("operator snapshot inspect it.snap", 0, r"Created = \S+\nID      = \d+-\d+-\d+\n"),
    ("operator snapshot redact it.snap", 1, r".*: Unrecognized snapshot type: \[255\]\n"),
    ("operator snapshot restore it.snap", 0, "Snapshot Restored\n"),
    ("var get -item=user app/one", 0, "bob"),
]


@pytest.fixture
def nomad(cluster: LocalCluster, tmp_path: Path) -> Callable[[str], tuple[int, str]]:
    """Runs a command line, and returns its exit code and its output."""
    address = f"http://{cluster.plan.nodes[0].http_address}"
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "NOMAD_ADDR": address}

    def run(line: str) -> tuple[int, str]:
        done = subprocess.run(
            line,
            shell=True,
            cwd=tmp_path,
            env={**environment, "NOMAD_CLI_SHOW_HINTS": "0"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout

    return run


def test_cli_output_and_exit_codes(nomad: Callable[[str], tuple[int, str]]) -> None:
    found = [(line, code, text, *nomad(f"nomad {line}")) for line, code, text in LINES]
    assert [row for row in found if row[1] != row[3] or not re.match(row[2], row[4])] == []


def test_readme_removes_a_peer(tmp_path: Path) -> None:
    (commands,) = re.findall(r"^```sh\n([^`]*^nomad [^`]*)```", (REPOSITORY / "README.md").read_text(), re.MULTILINE)
    script = "; ".join(line.partition("#")[0].strip() for line in commands.splitlines())
    page = tmp_path / "README.md"
    page.write_text(
        f"```console\n$ (set -e; {script}) 2>&1 && echo passed\n"
        '…\nRemoved peer with id "127.0.0.1:4667"\nNode …\nn…\nn…\nCreated variable "app/config"…\n…\npassed\n'
        "$ raftsim cluster destroy\n…\n```\n"
    )
    assert differences(page, tmp_path) == []
