"""Derives facts about a raftsim cluster from its servers' statuses and, for a local cluster, its processes."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import Any, Final, cast

from raftsim.ops.why.headline import Voters, headline, listed
from raftsim.server.status_types import AutopilotStatus, MemberStatus, MemoryStatus, ServerStatus

PAUSED: Final = "paused"
DEAD: Final = "dead"
MUTE: Final = "mute"  # it accepts connections and answers nothing

_MUTE_S: Final = 1.0  # a server that runs answers its leader sooner


@dataclass(frozen=True, slots=True)
class LocalProcesses:
    """The states of the servers' processes by server id, as far as they are known.

    For a local cluster also `names`, by which `raftsim cluster node` knows the servers, the `option` of that command
    that names the cluster, `failures`, the reasons why servers stopped by themselves, and `places`: the address for
    clients and the one for peers at which each server runs now.
    """

    states: Mapping[str, str] = field(default_factory=dict)
    option: str = ""
    names: Mapping[str, str] = field(default_factory=dict)
    failures: Mapping[str, str] = field(default_factory=dict)
    places: Mapping[str, tuple[str, str]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Facts:
    """`status` is that of the leader, if it answers.

    `before`: an earlier status of the same server. What waited then and still waits raises an alarm, so it is about a
    second old. `asked`: the status of the server whose address the user gave, if it answers. `deposed`: the status of
    an earlier leader that is cut off and still believes that it leads.
    """

    status: ServerStatus
    before: ServerStatus | None = None
    asked: ServerStatus | None = None
    local: LocalProcesses = field(default_factory=LocalProcesses)
    deposed: ServerStatus | None = None

    @property
    def servers(self) -> Sequence[MemberStatus]:
        return self.status["configuration"]["servers"]

    @property
    def autopilot(self) -> AutopilotStatus:
        """The autopilot's report. Only a leader's status has one."""
        return cast("AutopilotStatus", self.status["autopilot"])

    @property
    def voters(self) -> list[str]:
        return [server["id"] for server in self.servers if server["voter"]]

    @property
    def silent(self) -> list[str]:
        """The voters that do not answer."""
        me = self.status["id"]
        dead = {id for id, state in self.local.states.items() if state == DEAD}
        silent = [id for id in self.voters if id != me and (id in dead or not self.server(id).get("alive", True))]
        return sorted(silent, key=self.name)

    @property
    def leader(self) -> str | None:
        """The id of the leader, if it answers."""
        leader: str | None = self.status["leader"]
        return None if leader in self.silent else leader

    @property
    def counted(self) -> Voters:
        stopped = all(self.local.states.get(id) == DEAD for id in self.silent)
        return Voters(
            len(self.voters) - len(self.silent), len(self.voters), stopped, len(self.servers) > len(self.voters)
        )

    @property
    def headline(self) -> str:
        deposed = None if self.deposed is None else (self.name(self.deposed["id"]), self.deposed["term"])
        return headline(self.leader and self.name(self.leader), self.counted, deposed)

    @property
    def commit_waits(self) -> bool:
        """Whether an entry that the leader had not committed before is not committed yet."""
        old = self._before
        return old is not None and self.status["commit_index"] <= old["commit_index"] < old["last_log_index"]

    @property
    def behind(self) -> list[str]:
        """The voters that answer, but lack entries that were committed before."""
        old = self._before
        if old is None:
            return []
        late = {one["id"] for one in self.status["followers"] if one["match_index"] < old["commit_index"]}
        return [id for id in self.voters if id in late and id not in self.silent]

    @property
    def mute(self) -> list[str]:
        """The voters that answered the leader late, or not at all, then and now, though messages come from them."""
        if self._before is None:
            return []
        late = _late(self._before) & _late(self.status)
        return [id for id in self.voters if id in late and id not in self.silent]

    @property
    def not_met(self) -> list[str]:
        """The first servers that this one, which has no data, must meet to get a vote, as far as they are missing."""
        if self.status["leader"] or not self.status["why"].get("waits_for"):  # earlier releases do not tell it
            return []
        memory = cast("MemoryStatus", self.status["why"]["memory"])  # a member waits only while it has no data
        return sorted({*memory["not_met"], *self.silent}, key=self.name)

    @property
    def rejected(self) -> str:
        """Why members do not accept each other, as the servers that were asked report it."""
        reports = {  # if both servers report the same problem, show only the leader's report
            (id, reason): f"{self.name(status['id'])} reports about {self.name(id)}: {reason}"
            for status in (self.asked or self.status, self.status)
            for id, reason in status["why"].get("rejected", {}).items()  # earlier releases do not tell it
        }
        return "; ".join(sorted(reports.values()))

    @property
    def unheard_s(self) -> float:
        """The longest time for which the leader has not heard one of the voters that are said to answer.

        Infinite if one has not answered this leader yet.
        """
        answering = set(self.voters) - set(self.silent)
        followers = [one for one in self.status["followers"] if one["id"] in answering]
        return max([one["last_contact_s"] if one["match_index"] else inf for one in followers], default=0.0)

    @property
    def _before(self) -> ServerStatus | None:
        """The earlier status, if this server led then and now."""
        old = self.before
        same = old is not None and all(old[key] == self.status[key] for key in ("id", "role", "term"))
        return old if same and self.status["role"] == "leader" else None

    def server(self, id: str) -> Mapping[str, Any]:
        return next((server for server in self.servers if server["id"] == id), {})

    def name(self, id: str) -> str:
        """The name of a server without its region, or its id."""
        known = (one["name"] for one in (self.server(id), self.status, self.asked) if one and one["id"] == id)
        name = next(filter(None, known), "")
        return str(name).rpartition(".")[0] or str(name) or self.local.names.get(id, id)

    def names(self, ids: Collection[str], last: str = "and") -> str:
        return listed([self.name(id) for id in ids], last)


def _late(status: ServerStatus) -> set[str]:
    return {one["id"] for one in status["followers"] if one["last_contact_s"] > _MUTE_S}


def facts_of_all(statuses: Sequence[ServerStatus], asked: ServerStatus | None, local: LocalProcesses) -> Facts:
    """The facts that the best informed of these servers knows.

    That is the newest leader, unless it is cut off from a majority that will elect another one; else the server that
    hears most others.
    """

    def knowledge(status: ServerStatus) -> tuple[bool, int, bool, int]:
        voters = Facts(status, local=local).counted
        term = status["term"] if status["role"] == "leader" else 0
        return voters.answering >= voters.needed, term, not status["why"]["memory"], voters.answering

    best, *others = sorted(statuses, key=knowledge, reverse=True)
    deposed = next((one for one in others if one["role"] == best["role"] == "leader"), None)
    return Facts(best, asked=asked, local=local, deposed=deposed)
