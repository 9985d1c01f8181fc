"""The examples of embedded servers and state machines pass a strict type check."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.docs.pages import DOCS, REPOSITORY, blocks

MISTAKES = """
from bank import Bank
from raftsim.check import Mapp  # type: ignore[attr-defined]
from raftsim.client import Clent  # type: ignore[attr-defined]
from raftsim.embed import serv  # type: ignore[attr-defined]
from raftsim.embed import serve
from raftsim.machine import Machin  # type: ignore[attr-defined]

async def main() -> None:
    async with serve(int, data_dir="", bind="", peers=[]) as server:  # type: ignore[arg-type]
        await server.command("text")  # type: ignore[arg-type]
        await server.call(Bank.transfer, "a", "b", "5")  # type: ignore[arg-type]
        await server.call(Bank.transfer, "a", "b")  # type: ignore[call-arg]
        (await server.call(Bank.balance, name="a")).upper()  # type: ignore[attr-defined]
"""


@pytest.mark.integration
def test_examples_pass_mypy_and_mistakes_dont(tmp_path: Path) -> None:
    pytest.importorskip("mypy")
    pages = [DOCS / f"how-to/{name}.md" for name in ("embed-a-server", "write-a-state-machine")]
    examples = [block for page in pages for block in blocks(page) if block.language == "python"]
    assert examples
    for block in examples:
        (tmp_path / block.options["file"]).write_text("\n".join(block.body))
    (tmp_path / "mistakes.py").write_text(MISTAKES)  # In strict mode, an unused ignore comment is an error.
    command = [sys.executable, "-m", "mypy", "--strict", f"--cache-dir={tmp_path / 'cache'}", *tmp_path.glob("*.py")]
    result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
