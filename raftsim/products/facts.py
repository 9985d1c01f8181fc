"""Define `Product`, which describes how a product's servers elect leaders, stop, and join, and how to operate them.

Each product's directory has a `facts.py` with the values for its latest release. `Product.at` adjusts them for an older
release. tests/acceptance/products checks the facts against real servers.
"""

import re
import shlex
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from raftsim.base.address_removal import AddressRemoval
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.needs import Need
from raftsim.products.procedures import Operation, Procedure
from raftsim.raft.roles import LEARNER, REMOVE, VOTER

RAFTSIM: Final = "raftsim"  # both the key and the title for raftsim's own servers

Change = tuple[str, str]  # an operation from raft/config.py, and a server name

_SUMMARIZED: Final[tuple[Operation, ...]] = (
    "add", "add voter", "promote", "transfer", "leave", "remove", "stop", "start", "readdress", "readdress removed",
)  # fmt: skip


def accepts_any_change(_change: Change, _members: Membership) -> str:
    return ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Product:
    """The facts about one release of a product. The defaults describe raftsim."""

    # Names
    title: str  # the official spelling of the name
    article: str = "a"  # the indefinite article for the title
    version: str = ""  # empty if unknown
    program: str  # the name of the server executable
    download_url: str = ""  # only needed if conda-forge has no package with the product's key as its name
    old_package: str = ""  # the version of that package, if it's much older than the supported releases
    fork_of: str = ""  # the key of the product whose output and logs are indistinguishable from this one's
    address_variable: str  # the environment variable that points its CLI at a server
    client_port: int = 4646  # where its clients connect if they have no address

    # Elections
    heartbeat: str = "100ms"
    election: tuple[str, str] = ("500ms", "1s")
    timeouts_source: str = "raftsim"  # the configuration that these default timeouts come from
    pre_vote: bool = True
    has_pre_vote_setting: bool = False
    has_fast_failover: bool = False  # whether a dead leader is replaced before the election timeout
    # If true, a follower refuses to vote until its own election timeout expires, so failover waits for the slowest
    # follower in a majority. Heartbeats don't reset that timeout.
    own_timeout: bool = False
    initial_timeout_multiplier: int = 1  # the factor for a follower's timeouts just after it starts
    leader_lease: bool = False  # whether a leader steps down after half an election timeout without a quorum
    leader_setup_s: float = 0.0  # how long a new leader typically takes before it serves clients
    member_wait_s: float = 0.0  # how long a new leader waits for unresponsive members before it serves clients
    waits_for_forwarded_requests: bool = False  # whether requests stuck at the old leader hold up the new one
    takeover_s: float = 0.5  # the maximum time from an election until clients can write again
    transfer_s: float = 1.0  # the maximum downtime during a leadership transfer
    transfers_on_stop: bool = False  # whether a leader transfers leadership on SIGTERM
    transfers_before: tuple[str, ...] = ()  # the steps in which a leader transfers leadership before it loses its vote

    # Membership
    # None unless autopilot always promotes new servers. In raftsim, that's configurable.
    default_autopilot: AutopilotSettings | None = None
    removes_dead_s: float | None = None  # how soon autopilot removes a dead server, or None if it never does
    removal_window_s: tuple[float, float] | None = None  # the earliest and latest time for that removal
    accepts_quorum_loss: bool = False  # whether the leader starts a change that the new voters can't commit
    confirms_changes: bool = False  # whether the new voters must reply to a new heartbeat before a change starts
    chooses_successor: bool = False  # whether the product, rather than the operator, picks the target of a transfer
    adds_before_start: bool = False  # whether a new voter counts toward quorum before its process starts
    has_one_learner: bool = False  # whether a cluster can have only one non-voter at a time
    unnamed_until_started: bool = False  # whether a member is listed without a name until it first starts
    reconcile_interval_s: float = 0.0  # how often the leader re-adds removed servers that are running, or 0 for never
    address_removal: AddressRemoval = AddressRemoval.WORKS
    raft_protocol: int = 2  # the default for its model. With protocol 2, a server's ID is its address.
    follows_moves: bool = False  # whether servers that move simultaneously can find each other again
    refuse_change: Callable[[Change, Membership], str] = accepts_any_change  # returns the reason for rejection, or ""

    # The needs that the product doesn't meet. Each maps to what it does instead, as a phrase that follows its name.
    differences: Mapping[Need, str] = field(default_factory=dict)

    # Maintenance. `plan` can't tell the effect of an operation that is in neither table.
    procedures: Mapping[Operation, Procedure]  # the operations that are verified to work
    rejections: Mapping[Operation, str] = field(default_factory=dict)  # those verified to fail, with the reason
    verified_on: str = ""  # the release that the tables were verified on; empty if they're based on documentation
    is_simulated: bool = False  # whether the simulator runs this product's own code, and so is right about any step

    # Operator commands
    members: str  # lists the Raft peers
    status_command: str  # shows which servers are up
    all_statuses: str = ""  # shows the state of every member, given quorum; defaults to `status_command`
    leader_command: str = ""  # shows the leader; defaults to `members`
    members_table: str = ""  # lists the Raft peers with column headings; defaults to `members`
    alarm_command: str = ""  # lists the active alarms; empty if the product has none
    health: str  # shows server health
    autopilot_command: str = ""  # shows the autopilot configuration
    remove_by_id: str  # removes the server `{id}`
    remove_by_address: str = ""  # used instead for a server whose ID is its address, if the command differs
    promote_by_id: str = ""  # promotes the non-voter `{id}`; empty if autopilot handles promotion
    # How to confirm that a server has started. Gossip is unreliable for this, because it reports a dead server as alive
    # for a while.
    started: str = "{members} -stale"
    progress: str  # shows how much of the log each member has, even if the cluster is unhealthy
    progress_field: str = "last_log_index"  # the index's name in that output
    progress_is_local: bool = True  # whether the output only describes the server that the CLI points at
    restore: str = "see: raftsim guide recover-from-quorum-loss"  # how to recover from quorum loss
    member_columns: MemberColumns  # the layout of the output of `members`

    # Logs
    logs_listen_address: bool = False  # whether it logs its listen address, such as [::], instead of the advertised one
    logs_stale_probe_failures: bool = False  # whether it logs a peer as unreachable for seconds after the peer recovers
    logs_late_heartbeats: bool = False  # whether a leader logs late heartbeats when it resumes after a pause

    older: tuple[OlderReleases, ...] = field(default=(), repr=False)

    @property
    def key(self) -> str:
        """The product's key in the registry, which is also the value of `product` in scenario files."""
        return self.title.lower()

    @property
    def name(self) -> str:
        """The title and version, such as `Consul 1.7.3`."""
        return f"{self.title} {self.version}".rstrip()

    @property
    def has_autopilot(self) -> bool:
        return self.default_autopilot is not None

    @property
    def readds_running_servers(self) -> bool:
        """Whether a removed server that's still up comes back, in which case only `leave` removes it for good."""
        return bool(self.reconcile_interval_s)

    @property
    def states_command(self) -> str:
        """The command that shows which members are up, given quorum."""
        return self.all_statuses or self.status_command

    @property
    def commands(self) -> Mapping[str, tuple[str, ...]]:
        """A summary of the instructions for each common operation, or () if the product has no procedure for it."""
        return {operation: self._summary(operation) for operation in _SUMMARIZED}

    def _summary(self, operation: Operation) -> tuple[str, ...]:
        if operation not in self.procedures:
            return ()
        instructions = self.procedures[operation].instructions
        essential = (step for step in instructions if step.action != "wait" and not step.only_for_leader)
        return tuple(step.summary for step in essential) or ("autopilot does it",)

    def at(self, version: str) -> Product:
        """Return the facts for a release such as "1.7.3", or for the latest release if `version` is empty."""
        numbers = release(version)
        if not numbers:
            return self
        product = replace(self, version=version)
        for before in self.older:
            if before.since <= numbers < before.release:
                procedures = {name: steps for name, steps in product.procedures.items() if name not in before.lacks}
                missing = dict.fromkeys(before.lacks, f"{product.name} has no command for this step")
                rejections = {**product.rejections, **missing}
                product = replace(product, procedures=procedures, rejections=rejections, **before.facts)
        return product

    def with_autopilot(self, settings: AutopilotSettings) -> Product:
        """Return the facts for a cluster in which these settings decide when a dead server is removed."""
        if not settings.cleanup_dead_servers:
            return replace(self, removes_dead_s=None, removal_window_s=None)
        dead_s = settings.dead_server_last_contact_threshold_s
        if dead_s is None:
            return self
        return replace(self, removes_dead_s=dead_s, removal_window_s=removal_window_s(dead_s))

    def untested_warning(self, versions: Iterable[str]) -> str:
        """Return a warning if any version is from a newer release series than the verified one, or else ""."""
        if self.is_simulated:
            return ""
        if not self.verified_on:
            return f"{self.title} is untested. Its rules weren't verified on real servers."
        newest = max((release(version[:64])[:2] for version in versions), default=())
        if newest <= release(self.verified_on):
            return ""
        series = ".".join(map(str, newest))
        return f"{self.title} {series} is untested. The rules were verified on release {self.verified_on}."

    def runs_pre_vote(self, *, requested: bool) -> bool:
        """Return whether the servers use pre-vote if raftsim is asked to turn it on or off."""
        return requested if self.has_pre_vote_setting else self.pre_vote

    def election_pause_s(self, min_timeout_s: float, max_timeout_s: float) -> tuple[float, float]:
        """Return the minimum and maximum downtime after a leader crash, given the election timeout range.

        With `own_timeout`, a follower's timer may expire just too early to notice the silence, so it has to run a
        second time. The first round also fails if the last follower to time out has a shorter log, because it has
        already rejected the others. Without pre-vote, a split vote can fail it too. The maximum includes a timeout for
        one failed round, so it isn't a hard limit.
        """
        longest_s = max_timeout_s
        if self.own_timeout:
            longest_s += min_timeout_s
        if self.own_timeout or not self.pre_vote:
            longest_s += max_timeout_s
        shortest_s = 0.8 * min_timeout_s  # the timeout minus two heartbeats
        return shortest_s, longest_s + self.takeover_s

    def remove(self, id: str, address: str = "") -> str:
        """Return the command that removes a server. With Raft protocol 2, a server's ID is its address."""
        if id == address and self.remove_by_address:
            return self.remove_by_address.format(id=shlex.quote(id))
        return self.remove_by_id.format(id=shlex.quote(id))

    def refuses(self, changes: Iterable[Change], members: Membership, *, stops: bool = False) -> str:
        """Return why the product would reject one of these sequential changes, or "" if it accepts them all.

        If `stops` is true, a removed server is also stopped.
        """
        for change in changes:
            op, name = change
            stays_up = not stops and name in (members.voters | members.non_voters) - members.down
            if op == REMOVE and stays_up and "remove running" in self.rejections:
                return self.rejections["remove running"].format(name=name)
            if reason := self.refuse_change(change, members):
                return reason
            members = members.after(change, starts=not self.adds_before_start)
        return ""


@dataclass(frozen=True, slots=True, kw_only=True)
class OlderReleases:
    """The facts that were different from release `since` until just before `release`."""

    release: tuple[int, ...]
    since: tuple[int, ...] = ()
    facts: Mapping[str, Any] = field(default_factory=dict)
    lacks: tuple[Operation, ...] = ()  # operations that had no command yet


@dataclass(frozen=True, slots=True, kw_only=True)
class MemberColumns:
    """Describes the table of members for awk, so that a runbook can look up a server's ID.

    `has_name` and `has_address` are conditions that select the row of the server with the name or Raft address `key`.
    """

    id: int
    has_name: str
    has_address: str
    is_leader: str = ""  # selects the leader's row; only needed for instructions that are `only_for_leader`
    separator: str = ""  # empty for whitespace


@dataclass(frozen=True, slots=True)
class Membership:
    """The members of a cluster. `down` can also include servers that aren't members."""

    voters: frozenset[str]
    non_voters: frozenset[str]
    down: frozenset[str]

    def after(self, change: Change, *, starts: bool) -> Membership:
        """Return the membership after a change. If `starts` is true, a new voter is up immediately."""
        op, name = change
        voters = self.voters - {name}
        non_voters = self.non_voters - {name}
        if op == VOTER:
            is_down = not starts and name not in self.voters | self.non_voters
            return Membership(voters | {name}, non_voters, self.down | {name} if is_down else self.down)
        return Membership(voters, non_voters | {name} if op == LEARNER else non_voters, self.down)


def removal_window_s(dead_after_s: float) -> tuple[float, float]:
    """Return the earliest and latest removal of a stopped server that's considered dead after this much silence.

    The silence can start one heartbeat before the stop, and autopilot only acts periodically.
    """
    return max(0.0, dead_after_s - 5), dead_after_s + 20


def release(version: str) -> tuple[int, ...]:
    """Return the numbers of a version such as "1.7.3" for comparing releases, or () if it has none."""
    return tuple(int(number) for number in re.findall(r"\d+", version)[:3])
