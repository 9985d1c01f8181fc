"""The state that all hosts in one run share: the implementation, the network, the commands, and the call limits."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.grader.loading.call_limit import CallLimit
from raftsim.grader.loading.client_commands import ClientCommands
from raftsim.grader.loading.contract import Output, Raft
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.loading.message_forms import Sent
from raftsim.raft.config import Config
from raftsim.raft.log import Entry
from raftsim.sim.network import Network
from raftsim.sim.server_config import Observer, Topic
from raftsim.sim.virtual_time import Timeline

# Maximum number of calls across all servers per tenth of an election timeout. About ten calls is typical.
MAX_CALLS: Final = 5_000
CALLS_PER_CHAIN: Final = 5  # the number of messages in a row that the network delivers in that time
LAZY_SNAPSHOT_FACTOR: Final = 5


class SourceLocator:
    """Finds source locations in the user's code, such as `my_raft.py:57`.

    This base class doesn't track any locations, which makes runs faster.
    """

    def begin_call(self, server: str, method: str, arguments: Sequence[Any]) -> None:
        """Note that a call into the user's code is starting."""

    def end_call(self, outputs: Sequence[Output]) -> None:
        """Note that the current call has returned."""

    def current_location(self) -> str:
        """Return the location that's currently executing."""
        return ""

    def last_change(self, node: Raft | None, fact: str) -> str:  # noqa: ARG002
        """Return the location where `node` last changed `fact`."""
        return ""


@dataclass
class UserCluster:
    """The state shared by all hosts in one run.

    `payloads` maps the `id()` of each message to the message and its serialized content.
    """

    user: Implementation
    members: Config
    seed: str
    timeline: Timeline
    network: Network
    listeners: Mapping[Topic, list[Observer]]
    places: SourceLocator = field(default_factory=SourceLocator)
    persists: bool = True  # if False, no server will crash, so in-memory state is treated as saved
    commands: ClientCommands = field(default_factory=ClientCommands)
    # The first entry that any server applied at each index, starting from index 1.
    applied: list[Entry] = field(default_factory=list)
    snapshot_entries: int = 0  # number of entries between snapshots, or 0 for no snapshots
    lazy_snapshots: tuple[str, ...] = ()  # servers that take snapshots less often
    snapshot_s: float = 0.0  # how long it takes to write a snapshot
    spares: tuple[str, ...] = ()  # servers that aren't in `members`, which is the initial configuration
    settings: Mapping[str, Any] = field(default_factory=dict)
    payloads: dict[int, tuple[Sent, bytes]] = field(default_factory=dict)
    tracebacks: list[str] = field(default_factory=list)
    calls: int = 0
    last_acceptor: str = ""  # the last server that accepted a command, which is probably the leader
    unanswered: int = 0  # number of commands that a server accepted but hasn't applied
    running_server: str = ""  # the server whose code is currently running
    timeout_s: float = 1.0  # the election timeout, once it has been measured
    is_impatient: bool = False  # see `Plan`
    stall_s: float = 0.0  # maximum time that a program's thread can be stalled before it acquires a free lock
    # The current rate-limiting period (a tenth of an election timeout), and the call count at its last progress.
    _period: tuple[int, int] = -1, 0
    _longest_log: int = 0
    _backlog_end: int = 0  # the length of the longest log at the start of the period
    _reached: set[tuple[str, int]] = field(default_factory=set)  # each server's log lengths during the period

    def __post_init__(self) -> None:
        self.limit = CallLimit(self.user.limit_s)

    def snapshot_interval(self, server: str) -> int:
        """Return the number of entries between a server's snapshots, or 0 if it takes none."""
        return self.snapshot_entries * (LAZY_SNAPSHOT_FACTOR if server in self.lazy_snapshots else 1)

    def count_call(self, server: str, last_index: int) -> None:
        """Count a call into the user's code. Raises Livelock if the calls trigger each other endlessly.

        A pipelining leader can resend its whole backlog after each reordered message. That's slow but finite, so the
        count restarts whenever a server catches up by an entry. Newer entries don't count, as a loop could create them.
        """
        self.calls += 1
        period = int(self.timeline.now * 10 / self.timeout_s)
        self._longest_log = max(self._longest_log, last_index)
        if period != self._period[0]:
            self._backlog_end = self._longest_log
            self._reached.clear()
        if last_index <= self._backlog_end and (server, last_index) not in self._reached:
            self._reached.add((server, last_index))
            self._period = period, self.calls
        # Each command can start its own chain of requests and replies between the leader and every follower.
        chains = len(self.commands) * (len(self.members.voters) + len(self.spares))
        if self.calls - self._period[1] > MAX_CALLS + CALLS_PER_CHAIN * chains:
            cause = "either because of a 0-second timer or because each message triggers more messages"
            raise Livelock(f"{self.running_server} is being called nonstop, {cause}")


class Livelock(Exception):
    """Raised when the servers keep triggering calls in an endless loop. The message describes the loop."""
