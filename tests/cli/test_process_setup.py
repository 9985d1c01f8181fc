"""The build is selected from the command line, before anything imports the simulator."""

import sys

import pytest

from raftsim.cli.process_setup import wants_compiled_build
from raftsim.compiled.modules import compiled_files, module_name
from tests.agent.processes import run_to_exit

MODULES_AT_SELECTION = """
import sys
from raftsim.compiled import import_hook
import_hook.use_compiled = lambda _: sys.exit(print(*sys.modules))
from raftsim.cli.main import main
main(["-no-color", "run", "leader-crash"])
"""


def test_build_is_selected_before_any_compiled_module_is_imported() -> None:
    modules = set(run_to_exit([sys.executable, "-c", MODULES_AT_SELECTION]).stdout.split())
    assert "raftsim.cli.command_tree" in modules
    assert not modules & set(map(module_name, compiled_files()))


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("run leader-crash -seed 1", True),
        ("run leader-crash -mutant=", True),
        ("run leader-crash -machine=tickets.py:Tickets", True),
        ("run leader-crash mine.py", False),
        ("run -live leader-crash", False),
        ("sweep swarm", True),
        ("sweep --mutant commit-prior-term swarm", False),
        ("shrink swarm -seed=1", True),
        ("shrink swarm -mutant=commit-prior-term", False),
        ("explore", True),
        ("plan mine.yaml", False),
        ("mutants", False),
        ("mutants -search", True),
        ("agent", False),
    ],
)
def test_which_commands_use_the_compiled_build(line: str, expected: bool) -> None:
    command, *args = line.split()
    assert wants_compiled_build(command, args) is expected
