"""A group of clients as a scenario describes it, and how its clients choose a server."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Final, Protocol

from raftsim.sim.clients import Choose, Load
from raftsim.sim.workload import Mix

MAX_CLIENTS: Final = 64  # in one group
PREFIX: Final = "clients/"  # of the variables that clients read and write


@dataclass(frozen=True, slots=True)
class ClientGroup:
    """`rate`: calls a second of the whole group. Groups with the same `keys` share them.

    `sticky`: the clients keep asking the server that led when they first found a leader. Other clients ask any server,
    and another one after a failure. `same_id`: a command with an unknown outcome is sent again under the same id and
    applied once.
    """

    name: str
    count: int = 1
    mix: Mix = field(default_factory=lambda: Mix(PREFIX))
    rate: float = 20.0
    sticky: bool = False
    zone: str | None = None  # the clients ask servers of this zone, as long as one of them is up
    same_id: bool = False

    def load(self) -> Load:
        """The load that the clients of this group produce."""
        return Load(self.count, self.mix, sessions=self.same_id, think_s=self.count / self.rate)

    def choice(self, servers: ServerDirectory) -> Choose | None:
        """The function that chooses a server for each request; None lets the clients choose at random."""
        first: list[str] = []  # the first leader that sticky clients found

        def first_leader(rng: Random) -> str:
            leader = servers.leader()
            if not first and leader is not None:
                first.append(leader)
            return first[0] if first else rng.choice(servers.names)

        def nearest(rng: Random) -> str:
            near = [name for name in servers.names if servers.is_up(name) and servers.zone_of(name) == self.zone]
            return rng.choice(near or servers.names)

        if self.sticky:
            return first_leader
        return nearest if self.zone is not None else None


class ServerDirectory(Protocol):
    """The servers, for clients that ask the leader or a server of their zone."""

    @property
    def names(self) -> Sequence[str]: ...

    def leader(self) -> str | None:
        """The leader, None if that server is down."""

    def is_up(self, name: str) -> bool: ...

    def zone_of(self, name: str) -> str | None: ...
