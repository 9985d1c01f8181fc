"""Run the web UI's scripts in Node.js."""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

SCRIPT = Path(__file__).with_name("page_output.mjs")
TIMEOUT_S = 120


def node(*args: str) -> str:
    """Run Node.js, which must succeed, and return its output."""
    path = shutil.which("node")
    if path is None:
        pytest.skip("node isn't on the PATH")
    done = subprocess.run([path, *args], capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def page_output(command: str, trace: Path, *args: Path | str) -> Any:
    """Return the web UI's output for a trace. page_output.mjs lists the commands."""
    return json.loads(node(str(SCRIPT), command, str(trace), *map(str, args)))
