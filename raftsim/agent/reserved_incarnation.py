"""The incarnation that a server reports in discovery, before it has an identity file (raft/disk_incarnation.py).

The initial configuration gives a vote to this number, so it has to survive a restart. It must not survive the loss of a
log that has used that vote, so the file is removed before the server runs as a member.
"""

import secrets

from raftsim.raft.log import INCARNATIONS
from raftsim.server.storage.files import Directory, publish, read_file
from raftsim.server.storage.layout import INCARNATION_FILE


def new_incarnation() -> int:
    return 1 + secrets.randbelow(INCARNATIONS)


def reserve_incarnation(raft: Directory, incarnation: int = 0) -> int:
    """Durably reserve and return `incarnation`. It defaults to the reserved one, or else a new one. Raises OSError."""
    stored = _read(raft)
    incarnation = incarnation or stored or new_incarnation()
    if incarnation != stored:
        publish(raft, INCARNATION_FILE, b"%d\n" % incarnation)
    return incarnation


def clear_reservation(raft: Directory) -> None:
    """Durably remove the file, if it exists. Raises OSError."""
    if INCARNATION_FILE in raft.names():
        raft.remove(INCARNATION_FILE)
        raft.sync()


def _read(raft: Directory) -> int:
    """Return 0 if the file is missing or corrupt. A new incarnation is always safe, because it has no vote."""
    try:
        incarnation = int(read_file(raft, INCARNATION_FILE)) if INCARNATION_FILE in raft.names() else 0
    except ValueError:
        return 0
    return incarnation if 0 < incarnation <= INCARNATIONS else 0
