"""The Raft configuration and the results of changing it, as Python programs see them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, Self

from raftsim.base.errors import RequestFailed
from raftsim.server.status_types import ConfigurationStatus


@dataclass(frozen=True, slots=True)
class Configuration:
    """A committed Raft configuration, with the servers' names in alphabetical order.

    `index` is the index of its log entry, or an estimate on a product that doesn't report one.
    """

    index: int
    voters: tuple[str, ...]
    non_voters: tuple[str, ...]

    @property
    def members(self) -> tuple[str, ...]:
        """The voters, followed by the non-voters."""
        return self.voters + self.non_voters

    @classmethod
    def from_status(cls, status: ConfigurationStatus, ids: Mapping[str, str]) -> Self:
        """Convert part of a server's status. `ids` maps names to IDs, and a member without a name keeps its ID."""
        names = {id: name for name, id in ids.items()}
        members = sorted((names.get(server["id"], server["id"]), server["voter"]) for server in status["servers"])
        voters = tuple(name for name, is_voter in members if is_voter)
        non_voters = tuple(name for name, is_voter in members if not is_voter)
        return cls(status["index"], voters, non_voters)


@dataclass(frozen=True, slots=True)
class PeerChange:
    """The result of a request to add, promote, or remove `server`.

    `kind` is "ok" if the change was committed, "refused" if the configuration definitely didn't change, and "unknown"
    if the change may have been committed or may still be. `reason` explains the last two.
    """

    kind: Literal["ok", "refused", "unknown"]
    server: str
    reason: str = ""

    @property
    def ok(self) -> bool:
        """Whether the change was committed."""
        return self.kind == "ok"

    def unwrap(self) -> str:
        """Return `server`, or raise RequestFailed unless the change was committed."""
        if not self.ok:
            raise RequestFailed(self.kind, self.reason)
        return self.server

    def __bool__(self) -> bool:
        return self.ok
