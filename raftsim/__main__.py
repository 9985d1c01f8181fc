"""The entry point of the `raftsim` command and of `python -m raftsim`."""

import gc
import sys
from typing import Final

from raftsim.base.lazy_imports import defer_imports, is_deferring

# The commands and options that can run for hours. After an upgrade, a deferred import would read a later release's
# files. A server also must not pause for an import, and `test` replaces the clocks and changes the import path.
_LONG_RUNNING: Final = frozenset(
    {"agent", "attach", "demo", "drill", "lock", "monitor", "ui", "f", "follow", "watch"}
    | {"experiment", "explore", "fidelity", "inevitable", "mutants", "plan", "shrink", "sweep", "test"}
)


def main() -> int:
    """Run the command line in a process of its own. Most commands would spend most of their time on imports."""
    words = (word.lstrip("-").partition("=")[0] for word in sys.argv[1:])
    if _LONG_RUNNING.isdisjoint(words):  # A value that happens to match only makes the command start more slowly.
        defer_imports()
    from raftsim.cli import main as command_line  # noqa: PLC0415 - these have to follow `defer_imports`
    from raftsim.cli.signals import repeat_lost_interrupts  # noqa: PLC0415

    repeat_lost_interrupts()
    code = command_line.main()
    if is_deferring():  # No user's code was loaded, so no finalizer needs the slow collection at exit.
        gc.freeze()
    return code


if __name__ == "__main__":
    sys.exit(main())
