"""A marker file that carries the commit index from a clean shutdown to the next start.

The marker promises that the server never applied a later entry (server/catch_up.py), so it must not outlive the next
start. Its name has the suffix of a temporary file. Every release, including those that predate the marker, durably
removes such files when it opens the log (`log_recovery.settle`). A forced recovery writes a new log without one.

The checksum also covers the end of the log, so a marker that's copied next to a longer or shorter log is ignored.
"""

from struct import Struct
from typing import Final

from raftsim.raft.log import EntryId
from raftsim.server.storage import frames
from raftsim.server.storage.files import TEMPORARY, Directory, publish, read_file

FILE: Final = "commit-index" + TEMPORARY
_NUMBERS: Final = Struct("<QQ")


def read(directory: Directory, number: int, offset: int) -> EntryId | None:
    """Return the last committed entry of the log that ends at `offset` in segment `number`.

    Return None if there's no valid marker for that log. Raises OSError.
    """
    if FILE not in directory.names():
        return None
    payload = frames.decode_frame(read_file(directory, FILE), number, offset, start=offset)
    if payload is None or len(payload) != _NUMBERS.size:
        return None
    term, index = _NUMBERS.unpack(payload)
    return term, index


def write(directory: Directory, commit: EntryId, number: int, offset: int) -> None:
    """Durably create the marker for the log that ends at `offset` in segment `number`. Raises OSError."""
    publish(directory, FILE, frames.encode_frame(_NUMBERS.pack(*commit), number, offset))
