"""Process-wide choices that are made before a command is imported, and therefore before its options are parsed."""

import os
import sys
from collections.abc import Sequence

from raftsim.base import system
from raftsim.cli.compiled_form import use_compiled_build


def prepare_process(command: str, args: Sequence[str]) -> None:
    """Set up this process for a top-level command and its arguments."""
    if command == "test":
        _pin_hash_seed()
    if wants_compiled_build(command, args):
        use_compiled_build()


def wants_compiled_build(command: str, args: Sequence[str]) -> bool:
    """Return whether a command should use the compiled build, if there is one.

    Python scenarios can extend or replace any class, and mutants replace functions. Compiled modules don't allow
    either. An ambiguous argument selects pure Python, which is only slower.
    """
    if command in ("run", "sweep", "shrink"):
        has_python_scenario = any(arg.endswith(".py") for arg in args)
        return not (has_python_scenario or _has_option(args, "mutant") or _has_option(args, "live"))
    if command == "mutants":
        return _has_option(args, "search")  # speeds up the control runs
    return command == "explore"  # `plan` pickles its simulations, which compiled classes don't support


def _has_option(args: Sequence[str], name: str) -> bool:
    """Return whether the option appears in `args`, other than with an empty value."""
    options = (arg.lstrip("-").partition("=") for arg in args if arg.startswith("-"))
    return any(option == name and (value or not equals) for option, equals, value in options)


def _pin_hash_seed() -> None:
    """Re-execute this process with a fixed hash seed.

    Otherwise, runs of code that iterates over a set wouldn't be reproducible.
    """
    arguments = sys.argv[1:]
    is_cli_process = arguments[:1] == ["test"] and sys.orig_argv[-len(arguments) :] == arguments
    if is_cli_process and "PYTHONHASHSEED" not in os.environ:
        system.exec_program([sys.executable, *sys.orig_argv[1:]], {**os.environ, "PYTHONHASHSEED": "0"})
