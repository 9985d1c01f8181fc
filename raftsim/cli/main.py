"""The command `raftsim`: runs one subcommand and returns the exit code.

0 success; 1 any error; 70 a bug, its traceback in a file; 127 unknown command; 130 Ctrl-C; 141 the reader of stdout
has closed it. A command may return other codes of its own.
"""

from __future__ import annotations

import gc
import io
import os
import sys
from collections.abc import Sequence

_VERSION_FLAGS = ("-v", "-version", "--version")


def main(argv: Sequence[str] | None = None) -> int:
    """Run one command line, by default that of the process, and return its exit code."""
    args = list(sys.argv[1:] if argv is None else argv)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")  # for characters that the terminal's encoding lacks
    try:
        try:
            if argv is None and "COMP_LINE" in os.environ:
                return _complete()
            return _run(args)
        finally:
            _finish_output()
            if argv is None:
                gc.freeze()  # saves the search for garbage at the exit of Python, a tenth of a command's time
    except BrokenPipeError:
        return 141
    except OSError as error:  # such as a full disk or a read-only folder: no bug
        print(f"raftsim: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    except Exception as error:  # noqa: BLE001 - users get one line, a file gets the traceback
        _report_bug(error)
        return 70


def _complete() -> int:
    """Print the completions of the line in COMP_LINE, for a shell."""
    from raftsim.cli.arguments.shell_completion import candidates, typed
    from raftsim.cli.command_tree import raftsim

    for candidate in candidates(raftsim, typed(os.environ)):
        print(candidate)
    return 0


def _run(args: list[str]) -> int:
    if args[:1] and args[0] in _VERSION_FLAGS:
        args = ["version", *args[1:]]
    if args == ["version"]:  # without click, which takes longer to load than Python
        from raftsim.cli.compiled_form import print_version

        print_version()
        return 0
    from raftsim.cli.command_tree import run_command

    return run_command(args)


def _finish_output() -> None:
    """Flush stdout. Output that cannot be written is dropped, or the interpreter would try again at its exit."""
    try:
        if sys.stdout is not None:
            sys.stdout.flush()
    except OSError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        raise


def _report_bug(error: Exception) -> None:
    """Write the traceback to a file, which keeps only the last one, and print its path."""
    import traceback

    from raftsim.local_cluster.state_folder import state_folder

    print(f"raftsim: internal error: {type(error).__name__}: {error}", file=sys.stderr)
    path = state_folder() / "last-crash.txt"
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(traceback.format_exception(error)), encoding="utf-8", errors="backslashreplace")
    except OSError as problem:
        print(f"The details could not be saved in {path}: {problem.strerror}", file=sys.stderr)
    else:
        print(f"This is a bug in raftsim. The details are in {path}", file=sys.stderr)
