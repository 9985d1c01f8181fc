"""The command line, which runs one subcommand and returns its exit code.

The standard exit codes are listed below. Individual commands may define others.

- 0 on success
- 1 on any error
- 70 for a bug in raftsim, with the traceback saved to a file
- 127 for an unknown command
- 130 after Ctrl-C
- 141 if the reader closed stdout
"""

import os
import sys
import traceback
from collections.abc import Sequence

from raftsim.base.terminal_escaping import escaping_output
from raftsim.cli.arguments.shell_completion import candidates, line_before_cursor
from raftsim.cli.command_tree import raftsim, run_command
from raftsim.cli.text_encoding import configure_stdout
from raftsim.local_cluster.state_dir import state_dir

_VERSION_FLAGS = ("-v", "-version", "--version")


def main(argv: Sequence[str] | None = None) -> int:
    """Run a command line and return its exit code.

    `argv` defaults to the process's own arguments.
    """
    args = list(sys.argv[1:] if argv is None else argv)
    configure_stdout()
    with escaping_output():
        return _exit_code(args, owns_process=argv is None)


def _exit_code(args: list[str], *, owns_process: bool) -> int:
    is_completion = owns_process and "COMP_LINE" in os.environ
    try:
        try:
            return _complete() if is_completion else _run(args)
        finally:
            _finish_output()
    except BrokenPipeError:
        return 141
    except OSError as error:  # Errors such as a full disk or a read-only directory aren't bugs.
        print(f"raftsim: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        if owns_process:  # Ctrl-C can leave any object half-built, and Python prints a traceback if its cleanup fails.
            sys.unraisablehook = lambda _: None
        return 130
    except Exception as error:  # noqa: BLE001 - users get one line, a file gets the traceback
        _report_bug(error)
        return 70


def _complete() -> int:
    """Print shell completions for the line in COMP_LINE."""
    for candidate in candidates(raftsim, line_before_cursor(os.environ)):
        print(candidate)
    return 0


def _run(args: list[str]) -> int:
    if args[:1] and args[0] in _VERSION_FLAGS:
        args = ["version", *args[1:]]
    return run_command(args)


def _finish_output() -> None:
    """Flush stdout.

    If the flush fails, the remaining output is discarded so that the interpreter doesn't retry it at exit.
    """
    try:
        if sys.stdout is not None:
            sys.stdout.flush()
    except OSError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        raise


def _report_bug(error: Exception) -> None:
    """Save the traceback to a file, replacing any previous one, and print the file's path."""
    print(f"raftsim: internal error: {type(error).__name__}: {error}", file=sys.stderr)
    path = state_dir() / "last-crash.txt"
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(traceback.format_exception(error)), encoding="utf-8", errors="backslashreplace")
    except OSError as problem:
        print(f"Can't save the details to {path}: {problem.strerror}", file=sys.stderr)
    else:
        print(f"This is a bug in raftsim. The details are in {path}", file=sys.stderr)
