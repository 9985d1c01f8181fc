"""Defines `Product`: how a product's servers elect, stop, and join, and which commands its operators use.

Each product's directory has a `facts.py` with the values for its newest release. `Product.at` returns those for an
older release. tests/acceptance/products compares the facts with real servers.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final, Protocol

from raftsim.raft.change_ops import LEARNER, REMOVE, VOTER

RAFTSIM: Final = "raftsim"  # the key and the title of raftsim's own servers
ON_SERVER: Final = "on {name}: "  # starts an instruction that must be carried out on that server

Change = tuple[str, str]  # an op of raft/config.py, and the name of a server


def accepts_any_change(_change: Change, _members: Membership) -> str:
    return ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Product:
    """The facts about one release of a product. The defaults describe raftsim."""

    # Names
    title: str  # the name as its makers write it
    article: str = "a"  # the indefinite article for the title
    version: str = ""  # empty if unknown
    program: str  # the name of the server's executable
    address_variable: str  # the environment variable that points its CLI at a server

    # Elections
    heartbeat: str = "100ms"
    election: tuple[str, str] = ("500ms", "1s")
    times_of: str = "raftsim"  # the configuration that has these default times
    pre_vote: bool = True
    has_pre_vote_setting: bool = False
    has_fast_failover: bool = False  # it replaces a dead leader before the election timeout
    # A follower refuses to vote until its own election timeout expires, so the slowest follower of a majority decides.
    # Heartbeats don't restart that timeout.
    own_timeout: bool = False
    takeover_s: float = 0.5  # the longest time from a new leader's election until clients can write again
    transfer_s: float = 1.0  # the longest downtime during a leadership transfer
    hands_over: bool = False  # a leader that gets SIGTERM transfers leadership before it stops
    hands_over_on_removal: bool = False  # a leader that loses its vote transfers leadership

    # Membership
    has_autopilot: bool = False  # a new server automatically gets its vote after 10 s; in raftsim that's a setting
    removes_dead_s: float | None = None  # how soon the autopilot removes a dead server; None for never
    adds_before_start: bool = False  # a new voter counts as soon as it's requested, before its process runs
    unnamed_until_started: bool = False  # a member is listed without a name until its first start
    adds_again: bool = False  # the leader adds a removed server back if it's still up, so only `leave` removes it
    follows_moves: bool = False  # servers that move simultaneously find each other at their new addresses
    refuse_change: Callable[[Change, Membership], str] = accepts_any_change  # returns the reason, or ""

    # Operator commands
    members: str  # lists the Raft peers
    look: str  # shows which servers are up
    health: str  # shows the health of the servers
    remove_by_id: str  # removes the server `{id}`
    remove_by_address: str = ""  # the same for a server whose ID is its address, if that needs another command
    promote_by_id: str = ""  # gives the non-voter `{id}` a vote; empty if the autopilot does that
    commands: Mapping[str, tuple[str, ...]]  # the instructions for each operator step, with commands in backticks
    when: Mapping[str, str] = field(default_factory=dict)  # for steps that can fail: how to see that they'll work
    # The sign that a server has started. Gossip can't show it, because it reports a dead server as alive for a while.
    started: str = "on {name}, `{members} -stale` lists a leader"
    restore: str = "see: raftsim guide lost-quorum"  # how to recover from quorum loss
    look_up_id: IdLookup | None = None  # for products that choose their servers' IDs
    check_member_counts: MemberCountCheck | None = None  # for products where only operators change the membership

    # Logs
    logs_listen_address: bool = False  # it logs its own listen address, such as [::], instead of the advertised one
    logs_stale_probe_failures: bool = False  # it logs a peer as unreachable for seconds after the peer has recovered
    logs_late_heartbeats: bool = False  # a leader that resumes after a pause logs that its heartbeats were late

    older: tuple[Before, ...] = field(default=(), repr=False)

    @property
    def key(self) -> str:
        """The name in the registry, and the value of `product` in scenario files."""
        return self.title.lower()

    @property
    def name(self) -> str:
        """The title and version, such as `Consul 1.7.3`."""
        return f"{self.title} {self.version}".rstrip()

    def at(self, version: str) -> Product:
        """Return the facts for a release such as "1.7.3", or for the newest release if `version` is empty."""
        numbers = release(version)
        if not numbers:
            return self
        product = replace(self, version=version)
        for before in self.older:
            if numbers < before.release:
                product = replace(product, commands={**product.commands, **before.commands}, **before.facts)
        return product

    def election_pause_s(self, least_s: float, most_s: float) -> tuple[float, float]:
        """Return the shortest and longest downtime after a leader crashes, given these election timeouts.

        The timer of a follower with `own_timeout` may expire just too early to notice the silence, and then runs once
        more. Without pre-vote, a second candidate splits the vote, which costs another timeout. Each further split
        vote would cost one more, so the longest downtime isn't a hard limit.
        """
        longest_s = most_s
        if self.own_timeout:
            longest_s += least_s
        if not self.pre_vote:
            longest_s += most_s
        shortest_s = 0.8 * least_s  # two heartbeats less than the timeout
        return shortest_s, longest_s + self.takeover_s

    def remove(self, id: str, address: str = "") -> str:
        """Return the command that removes a server. With Raft protocol 2, a server's ID is its address."""
        if id == address and self.remove_by_address:
            return self.remove_by_address.format(id=id)
        return self.remove_by_id.format(id=id)

    def refuses(self, changes: Iterable[Change], members: Membership, *, stops: bool = False) -> str:
        """The reason why one of these changes, made one after another, is not possible; "" if all are.

        `stops`: a server that is removed stops, too.
        """
        for change in changes:
            op, name = change
            runs_on = not stops and name in (members.voters | members.non_voters) - members.down
            if self.adds_again and op == REMOVE and runs_on:
                return f"{self.title} adds a running server again within 60 s; use 'leave {name}', or stop it first"
            if reason := self.refuse_change(change, members):
                return reason
            members = members.after(change, starts=not self.adds_before_start)
        return ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Before:
    """The fields and commands of a `Product` that were different before `release`."""

    release: tuple[int, int]
    facts: Mapping[str, Any] = field(default_factory=dict)
    commands: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


class IdLookup(Protocol):
    def __call__(self, *, name: str, address: str) -> str:
        """Return a shell expression that prints a server's ID. `address` is empty if it's unknown."""


class MemberCountCheck(Protocol):
    def __call__(self, *, started: int, learners: int, unstarted: int) -> str:
        """Return the runbook's check that the cluster has this many members."""


@dataclass(frozen=True, slots=True)
class Membership:
    """The members of a cluster. `down` can also include servers that aren't members."""

    voters: frozenset[str]
    non_voters: frozenset[str]
    down: frozenset[str]

    def after(self, change: Change, *, starts: bool) -> Membership:
        """Return the membership after a change. With `starts`, a new voter is up immediately."""
        op, name = change
        voters = self.voters - {name}
        non_voters = self.non_voters - {name}
        if op == VOTER:
            is_down = not starts and name not in self.voters | self.non_voters
            return Membership(voters | {name}, non_voters, self.down | {name} if is_down else self.down)
        return Membership(voters, non_voters | {name} if op == LEARNER else non_voters, self.down)


def release(version: str) -> tuple[int, ...]:
    """The first two numbers of a version such as "1.7.3", by which releases are compared; () if it has none."""
    return tuple(int(number) for number in re.findall(r"\d+", version)[:2])
