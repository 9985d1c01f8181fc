"""mypy rejects a misspelled key in the data that crosses packages."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

ROOT = Path(__file__).parents[1]
# A source file, and the start of an expression that ends in a key. Misspelling that key must be an error in that file.
KEYS = [
    ("server/membership_requests.py", '"returning'),
    ("server/lock_expiry.py", 'request.ok({"result'),
    ("http/endpoints/operator_raft.py", 'membership["servers'),
    ("http/endpoints/transfer_leadership.py", 'value["noop'),
    ("http/endpoints/operator_autopilot.py", 'leader["configuration'),
    ("client/variables.py", 'plain["Path'),
    ("cli/commands/operator_raft.py", 'server["Voter'),
    ("local_cluster/cluster_status.py", 'raft["term'),
    ("scenario/model/conditions.py", 'status["role'),
    ("scenario/steps/run_report.py", '"digest'),
    ("cli/printing/run_output.py", 'report.verdict != "pass'),
]


def test_misspelled_keys_are_type_errors(tmp_path: Path) -> None:
    pytest.importorskip("mypy")
    command = [sys.executable, "-m", "mypy", f"--cache-dir={tmp_path / 'cache'}"]
    paths = [str(Path("raftsim", file)) for file, _ in KEYS]
    for number, (path, (_, key)) in enumerate(zip(paths, KEYS, strict=True)):
        source = (ROOT / path).read_text(encoding="utf-8")
        assert key in source, path
        misspelled = tmp_path / f"{number}.py"
        misspelled.write_text(source.replace(key, f"{key}_typo", 1), encoding="utf-8")
        command += ["--shadow-file", path, str(misspelled)]

    result = subprocess.run([*command, *paths], cwd=ROOT, capture_output=True, text=True, check=False)

    rejected = {line.partition(":")[0] for line in result.stdout.splitlines() if ": error:" in line}
    assert rejected == set(paths), result.stdout + result.stderr
