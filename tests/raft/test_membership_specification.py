"""TLC checks the rules for membership changes and their rollback (membership.tla)."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.trace.tlc import JAVA, environment, lay_out, needs_tlc

pytestmark = [needs_tlc]
SPECIFICATION = Path(__file__).with_name("membership.tla")


def checked(folder: Path, config: str) -> str:
    """The output of TLC for the specification with this configuration."""
    lay_out(folder)
    shutil.copy(SPECIFICATION, folder)
    (folder / "bounds.cfg").write_text(config)
    java = [option for option in JAVA if "TieredStopAtLevel" not in option]  # these runs are long enough to optimize
    command = [*java, "tlc2.TLC", "-noGenerateSpecTE", "-config", "bounds.cfg", "membership.tla"]
    done = subprocess.run(command, cwd=folder, env=environment(folder), capture_output=True, text=True, check=False)
    return done.stdout


THREE_SERVERS = SPECIFICATION.with_suffix(".cfg").read_text()
# Single-server changes from an even number of voters can have disjoint majorities, which takes four servers.
FOUR_SERVERS = THREE_SERVERS.replace("{a, b, c}", "{a, b, c, d}").replace("MaxLog = 6", "MaxLog = 4")
FOUR_SERVERS = FOUR_SERVERS.replace("JointChanges = TRUE", "JointChanges = FALSE")


@pytest.mark.timeout(1200)
@pytest.mark.parametrize("config", [THREE_SERVERS, FOUR_SERVERS], ids=["three servers", "four servers"])
def test_no_committed_entry_is_lost(tmp_path: Path, config: str) -> None:
    output = checked(tmp_path, config)
    assert "Model checking completed. No error has been found." in output, output


@pytest.mark.timeout(1200)
def test_the_model_finds_the_bug_of_a_change_before_the_first_commit_of_a_term(tmp_path: Path) -> None:
    output = checked(tmp_path, FOUR_SERVERS.replace("OwnCommit = TRUE", "OwnCommit = FALSE"))
    assert "Invariant NothingIsLost is violated" in output, output
