"""The state that all hosts in one run share: the implementation, the network, the commands, and the call limits."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from raftsim.grader.call_limit import CallLimit
from raftsim.grader.client_commands import ClientCommands
from raftsim.grader.contract import Raft
from raftsim.grader.implementation import Implementation
from raftsim.grader.message_forms import Sent
from raftsim.raft.config import Config
from raftsim.raft.log import Entry
from raftsim.sim.network import Network
from raftsim.sim.server_config import Observer
from raftsim.sim.virtual_time import Timeline

MOST_CALLS: Final = 5_000  # of all servers in a tenth of an election timeout; usual are ten


class Places:
    """The places in the user's code, as `my_raft.py:57`. This class knows none: that is faster."""

    def calling(self) -> str:
        """The line that is running."""
        return ""

    def changed(self, node: Raft | None, fact: str) -> str:  # noqa: ARG002
        """The line that changed a fact of this object last."""
        return ""


@dataclass
class Cluster:
    """What the hosts of one run share. `texts` has the content of each message, by the message's identity."""

    user: Implementation
    members: Config
    seed: str
    timeline: Timeline
    network: Network
    listeners: Mapping[str, list[Observer]]
    places: Places = field(default_factory=Places)
    persists: bool = True  # False: the state in memory counts as saved, because no server will crash
    commands: ClientCommands = field(default_factory=ClientCommands)
    applied: list[Entry] = field(default_factory=list)  # by any server first, from index 1 on
    snapshot_entries: int = 0  # a server takes a snapshot after so many entries; 0: never
    texts: dict[int, tuple[Sent, bytes]] = field(default_factory=dict)
    tracebacks: list[str] = field(default_factory=list)
    calls: int = 0
    calling: str = ""  # the server whose code is running
    timeout_s: float = 1.0  # the election timeout, when it is known
    stall_s: float = 0.0  # how long a thread of a program may wait for a lock that is free
    _period: tuple[int, int] = -1, 0  # the present tenth of it, and the number of calls before that

    def __post_init__(self) -> None:
        self.limit = CallLimit(self.user.limit_s)

    def count_call(self) -> None:
        """Raises NeverRests when calls lead to ever more calls."""
        self.calls += 1
        period = int(self.timeline.now * 10 / self.timeout_s)
        if period != self._period[0]:
            self._period = period, self.calls
        if self.calls - self._period[1] > MOST_CALLS:
            raise NeverRests


class NeverRests(Exception):
    """The servers call each other without end."""
