"""What a replicated class's adapter and its server share, so that the class's defaults become stored data.

See server/initial_state.py.
"""

from collections.abc import Callable
from typing import Final

from raftsim.machine.base import Slices

# The command that stores the initial state. A snapshot of the class follows, unless it's too large or can't be saved.
INITIAL_STATE: Final = b"\xc1initial\n"
INITIAL_STATE_SINCE: Final = 11  # the peer protocol that introduced that command, and tags in snapshots


class ClassDefaults:
    """`encode` returns the `INITIAL_STATE` command for the current state, given the limit on its size."""

    def __init__(self, encode: Callable[[int], Slices[bytes]]) -> None:
        self.encode = encode
        self.are_unused = True  # until the state has had a command, or has been loaded
        self.are_stored = True  # False if the state has been used without that. The server's snapshot resets this.
        self.has_new_fields = False  # whether a field was missing from the loaded state. That snapshot resets this too.
        self.last_command_index = 0
        self.allows_tags = True  # The server clears this while a member couldn't read them.


def class_defaults(machine: object) -> ClassDefaults | None:
    """Return None unless `machine` is a replicated class, or wraps one."""
    return getattr(machine, "class_defaults", None)
