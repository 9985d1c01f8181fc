"""The exceptions of the protocol. They carry reasons as data; http/ and cli/ make messages of them."""

from __future__ import annotations


class RaftError(Exception):
    """Base class of the exceptions of the protocol."""


class NotLeader(RaftError):
    """The request needs a leader. `leader` is the id of the leader that this server follows, or None."""

    def __init__(self, leader: str | None) -> None:
        super().__init__(f"not the leader (known leader: {leader})")
        self.leader = leader


class Busy(RaftError):
    """The request was refused, because a limit is reached. `limit` names the setting."""

    def __init__(self, limit: str) -> None:
        super().__init__(f"busy: {limit} reached")
        self.limit = limit


class Rejected(RaftError):
    """The request was refused, because it cannot begin in this state.

    `reason` is one of the constants below; `detail` is a text for the operator.
    """

    def __init__(self, reason: str, detail: str = "") -> None:
        super().__init__(f"{reason}: {detail}" if detail else reason)
        self.reason = reason
        self.detail = detail


CHANGE_IN_FLIGHT = "change in flight"  # an earlier configuration is not committed yet
NO_OWN_COMMIT = "no commit in this term"  # needed before single-server changes (dissertation 4.1, corrected in 2015)
NO_REPLY_YET = "no reply yet"  # the new configuration needs a server that is silent
TRANSFER_IN_PROGRESS = "transfer in progress"  # a leadership transfer is running
NO_TARGET = "no target"  # there is no voter to transfer leadership to
NOT_A_VOTER = "not a voter"
LAGGING = "lagging"  # a server becomes a voter only after it has caught up (dissertation 4.2.1)
INVALID_CHANGE = "invalid change"  # config.py refuses the configuration


class EntriesLost(RaftError):
    """This server's log lacks entries that it acknowledged to `leader`, up to `index`. It must stop and not vote."""

    def __init__(self, leader: str, index: int, last_index: int) -> None:
        super().__init__(
            f"the log ends at index {last_index}, but the leader {leader} has this server's acknowledgement of all "
            f"entries up to index {index}"
        )


class ProtocolViolation(RaftError):
    """A peer sent a message that no correct peer sends. Its connection is closed; this server goes on."""
