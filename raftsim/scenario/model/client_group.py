"""Client groups as defined in a scenario, and how their clients choose a server."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Final, Protocol

from raftsim.sim.clients import Choose, Load
from raftsim.sim.workload import Mix

MAX_CLIENTS: Final = 64  # per group
PREFIX: Final = "clients/"  # path prefix for the variables that clients read and write
_DEFAULTS: Final = Load()
ANSWER_TIMEOUT_S: Final = _DEFAULTS.answer_timeout_s


@dataclass(frozen=True, slots=True)
class ClientGroup:
    """The configuration of a group of clients.

    `rate` is the number of calls per second across the whole group. Groups with the same `keys` setting operate on the
    same variables.

    With `sticky`, the clients keep using the first leader they find. Otherwise, they use any server and switch after a
    failure. With `same_id`, a command with an unknown outcome is retried under the same ID, so it's applied only once.
    """

    name: str
    count: int = 1
    mix: Mix = field(default_factory=lambda: Mix(PREFIX))
    rate: float = 20.0
    sticky: bool = False
    zone: str | None = None  # clients use this zone's servers as long as any of them is up
    same_id: bool = False
    patience_s: float = _DEFAULTS.patience_s  # how long a client keeps retrying a call

    def load(self) -> Load:
        """Return the load that this group generates."""
        return Load(
            self.count, self.mix, sessions=self.same_id, think_s=self.count / self.rate, patience_s=self.patience_s
        )

    def choice(self, servers: ServerDirectory) -> Choose | None:
        """Return a function that picks the server for each request, or None if clients should pick randomly."""
        first: list[str] = []  # the first leader found by sticky clients

        def first_leader(rng: Random) -> str:
            leader = servers.leader()
            if not first and leader is not None:
                first.append(leader)
            return first[0] if first else rng.choice(servers.names)

        def nearest(rng: Random) -> str:
            local_servers = [
                name for name in servers.names if servers.is_up(name) and servers.zone_of(name) == self.zone
            ]
            return rng.choice(local_servers or servers.names)

        if self.sticky:
            return first_leader
        return nearest if self.zone is not None else None


class ServerDirectory(Protocol):
    """Server lookups for clients that target the leader or their own zone."""

    @property
    def names(self) -> Sequence[str]: ...

    def leader(self) -> str | None:
        """Return the leader, or None if it's down."""

    def is_up(self, name: str) -> bool: ...

    def zone_of(self, name: str) -> str | None: ...
