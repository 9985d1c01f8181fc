"""Protocol exceptions. They carry their reasons as data, which http/ and cli/ turn into messages."""


class RaftError(Exception):
    """Base class for protocol exceptions."""


class NotLeader(RaftError):
    """Raised when a request that only the leader can handle reaches another server.

    `leader` is the ID of the leader that this server follows, or None if it doesn't know of one.
    """

    def __init__(self, leader: str | None) -> None:
        super().__init__(f"not the leader (known leader: {leader})")
        self.leader = leader


class Busy(RaftError):
    """Raised when a request is rejected because a limit has been reached. `limit` is the name of the setting."""

    def __init__(self, limit: str) -> None:
        super().__init__(f"busy: {limit} reached")
        self.limit = limit


class Rejected(RaftError):
    """Raised when a request can't start in the server's current state.

    `reason` is one of the constants below. `detail` is a message for the operator.
    """

    def __init__(self, reason: str, detail: str = "") -> None:
        super().__init__(f"{reason}: {detail}" if detail else reason)
        self.reason = reason
        self.detail = detail


CHANGE_IN_FLIGHT = "change in flight"  # an earlier configuration isn't committed yet
# Single-server changes require a commit in the current term (dissertation 4.1, as corrected in 2015).
NO_OWN_COMMIT = "no commit in this term"
NO_REPLY_YET = "no reply yet"  # the new configuration depends on a server that isn't responding
UNCONFIRMED = "unconfirmed"  # the new configuration's quorum hasn't replied to a heartbeat since the request
TRANSFER_IN_PROGRESS = "transfer in progress"  # a leadership transfer is underway
NO_TARGET = "no target"  # there's no voter to transfer leadership to
NOT_A_VOTER = "not a voter"
LAGGING = "lagging"  # a server must catch up before it can become a voter (dissertation 4.2.1)
INVALID_CHANGE = "invalid change"  # config.py rejected the configuration


class EntriesLost(RaftError):
    """Raised when this server's log is missing entries up to `index` that it acknowledged to `leader`.

    The server must stop, and must not vote.
    """

    def __init__(self, leader: str, index: int, last_index: int) -> None:
        super().__init__(
            f"the log ends at index {last_index}, but this server acknowledged entries up to index {index} to leader "
            f"{leader}"
        )


class Diverged(RaftError):
    """Raised when this server's committed entries conflict with the leader's log. The server must stop.

    This happens only if a forced recovery elected a leader without entries that this server has in its snapshot.
    """

    def __init__(self, leader: str, index: int) -> None:
        super().__init__(
            f"this server has committed entries up to index {index}, and leader {leader} doesn't have all of them. "
            "The cluster was recovered with peers.json from a server with an older log. To keep those entries, recover "
            "it again from this server alone. Otherwise, move this server's data directory aside and restart it"
        )


class ProtocolViolation(RaftError):
    """Raised when a peer sends a message that no correct peer would send.

    The connection to that peer is closed, and this server keeps running.
    """
