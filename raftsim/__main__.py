"""The entry point of the `raftsim` command and of `python -m raftsim`."""

import gc
import sys
from typing import Final

from raftsim.base.lazy_imports import defer_imports, is_deferring

# A server must not pause for an import, or read a later release's files after an upgrade. `test` replaces the clocks
# and changes the import path for the code that it tests, and limits that code's time.
_EAGER_COMMANDS: Final = frozenset({"agent", "test"})


def main() -> int:
    """Run the command line in a process of its own. Most commands would spend most of their time on imports."""
    if _EAGER_COMMANDS.isdisjoint(sys.argv[1:]):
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
