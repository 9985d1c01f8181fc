"""Define `Product`, which describes how a product's servers elect leaders, stop, and join, and how to operate them.

Each product's directory has a `facts.py` with the values for its latest release. `Product.at` adjusts them for an older
release. tests/acceptance/products checks the facts against real servers.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final, Protocol

from raftsim.raft.change_ops import LEARNER, REMOVE, VOTER

RAFTSIM: Final = "raftsim"  # both the key and the title for raftsim's own servers
ON_SERVER: Final = "on {name}: "  # the prefix for instructions that must be run on a specific server

Change = tuple[str, str]  # an operation from raft/config.py, and a server name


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
    address_variable: str  # the environment variable that points its CLI at a server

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
    takeover_s: float = 0.5  # the maximum time from an election until clients can write again
    transfer_s: float = 1.0  # the maximum downtime during a leadership transfer
    transfers_on_stop: bool = False  # whether a leader transfers leadership on SIGTERM
    transfers_on_removal: bool = False  # whether a leader transfers leadership when it loses its vote

    # Membership
    # Whether new servers are automatically promoted after 10 s. In raftsim, this is configurable.
    has_autopilot: bool = False
    removes_dead_s: float | None = None  # how soon autopilot removes a dead server, or None if it never does
    adds_before_start: bool = False  # whether a new voter counts toward quorum before its process starts
    unnamed_until_started: bool = False  # whether a member is listed without a name until it first starts
    # Whether the leader re-adds a removed server that's still up, in which case only `leave` removes it for good.
    readds_running_servers: bool = False
    follows_moves: bool = False  # whether servers that move simultaneously can find each other again
    refuse_change: Callable[[Change, Membership], str] = accepts_any_change  # returns the reason for rejection, or ""

    # Operator commands
    members: str  # lists the Raft peers
    status_command: str  # shows which servers are up
    health: str  # shows server health
    remove_by_id: str  # removes the server `{id}`
    remove_by_address: str = ""  # used instead for a server whose ID is its address, if the command differs
    promote_by_id: str = ""  # promotes the non-voter `{id}`; empty if autopilot handles promotion
    commands: Mapping[str, tuple[str, ...]]  # the instructions for each operator step, with commands in backticks
    when: Mapping[str, str] = field(default_factory=dict)  # For steps that can fail, how to check that they'll succeed.
    # How to confirm that a server has started. Gossip is unreliable for this, because it reports a dead server as alive
    # for a while.
    started: str = "on {name}, `{members} -stale` lists a leader"
    restore: str = "see: raftsim guide lost-quorum"  # how to recover from quorum loss
    look_up_id: IdLookup | None = None  # for products that assign their own server IDs
    check_member_counts: MemberCountCheck | None = None  # for products where only operators change the membership

    # Logs
    logs_listen_address: bool = False  # whether it logs its listen address, such as [::], instead of the advertised one
    logs_stale_probe_failures: bool = False  # whether it logs a peer as unreachable for seconds after the peer recovers
    logs_late_heartbeats: bool = False  # whether a leader logs late heartbeats when it resumes after a pause

    older: tuple[Before, ...] = field(default=(), repr=False)

    @property
    def key(self) -> str:
        """The product's key in the registry, which is also the value of `product` in scenario files."""
        return self.title.lower()

    @property
    def name(self) -> str:
        """The title and version, such as `Consul 1.7.3`."""
        return f"{self.title} {self.version}".rstrip()

    def at(self, version: str) -> Product:
        """Return the facts for a release such as "1.7.3", or for the latest release if `version` is empty."""
        numbers = release(version)
        if not numbers:
            return self
        product = replace(self, version=version)
        for before in self.older:
            if numbers < before.release:
                product = replace(product, commands={**product.commands, **before.commands}, **before.facts)
        return product

    def election_pause_s(self, min_timeout_s: float, max_timeout_s: float) -> tuple[float, float]:
        """Return the minimum and maximum downtime after a leader crash, given the election timeout range.

        With `own_timeout`, a follower's timer may expire just too early to notice the silence, so it has to run a
        second time. Without pre-vote, a second candidate can split the vote, which costs another timeout. Each further
        split vote costs one more, so the maximum isn't a hard limit.
        """
        longest_s = max_timeout_s
        if self.own_timeout:
            longest_s += min_timeout_s
        if not self.pre_vote:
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
            if self.readds_running_servers and op == REMOVE and stays_up:
                return f"{self.title} re-adds a running server within 60 s; use 'leave {name}', or stop it first"
            if reason := self.refuse_change(change, members):
                return reason
            members = members.after(change, starts=not self.adds_before_start)
        return ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Before:
    """The `Product` fields and commands that were different before `release`."""

    release: tuple[int, int]
    facts: Mapping[str, Any] = field(default_factory=dict)
    commands: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


class IdLookup(Protocol):
    def __call__(self, *, name: str, address: str) -> str:
        """Return a shell expression that prints a server's ID. `address` is empty if it's unknown."""


class MemberCountCheck(Protocol):
    def __call__(self, *, started: int, learners: int, unstarted: int) -> str:
        """Return a runbook step that verifies the cluster's member counts."""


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


def release(version: str) -> tuple[int, ...]:
    """Return the major and minor numbers of a version such as "1.7.3" for comparing releases, or () if it has none."""
    return tuple(int(number) for number in re.findall(r"\d+", version)[:2])
