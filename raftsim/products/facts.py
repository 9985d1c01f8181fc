"""The products whose clusters raftsim copies: how their servers elect, stop and join, and the commands of an operator.

`PRODUCTS` has the facts of the newest releases, and `Product.at` those of an older one. tests/acceptance/products
compares them with real servers.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final

from raftsim.raft.config import LEARNER, REMOVE, VOTER


def release(version: str) -> tuple[int, ...]:
    """The first two numbers of a version such as "1.7.3", by which releases are compared; () if it has none."""
    return tuple(int(number) for number in re.findall(r"\d+", version)[:2])


Change = tuple[str, str]  # an op of raft/config.py, and the name of a server


@dataclass(frozen=True, slots=True)
class Membership:
    """`down`: servers that do not work, members or not."""

    voters: frozenset[str]
    non_voters: frozenset[str]
    down: frozenset[str]

    def after(self, change: Change, *, starts: bool) -> Membership:
        """`starts`: a new voter runs at once."""
        op, name = change
        voters, non_voters = self.voters - {name}, self.non_voters - {name}
        if op == VOTER:
            is_down = not starts and name not in self.voters | self.non_voters
            return Membership(voters | {name}, non_voters, self.down | {name} if is_down else self.down)
        return Membership(voters, non_voters | {name} if op == LEARNER else non_voters, self.down)


@dataclass(frozen=True, slots=True)
class Product:
    """`title`: the name as its makers write it. `version`: "" if it is not known. The defaults are those of raftsim.

    `heartbeat`, `election`: the default times, which belong to `times_of`, a setting.
    `pre_vote`: a server asks before it starts a new term.
    `own_timeout`: a follower refuses to vote until its own election timeout has passed, so that the slowest follower of
    a majority decides, and heartbeats do not restart that timeout.
    `takeover_s`: the most time from the vote for a new leader until clients can write again. `transfer_s`: the most
    time without writes while a leader hands over.
    `hands_over`: a leader that gets SIGTERM transfers its leadership before it stops.
    `has_autopilot`: a new server gets its vote without an operator, after 10 s. For raftsim that is a setting.
    `removes_dead_s`: after so many seconds the autopilot removes a server that died; None: never.
    `adds_before_start`: a new voter counts from the request on, while its process does not run yet.
    `adds_again`: the leader adds a running server again after its removal, so that only `leave` removes it.
    `follows_moves`: servers that move at the same time find each other at their new addresses.
    `refuse_change`: the reason why one change of the members is not possible, "" if it is.
    `commands`: for each step of an operator what to do, one after another; commands are in backticks.
    `when`: for steps whose commands fail at some times, how to see that they will work.
    `members`, `look`, `health`: the commands that list the members of Raft, and show the states of the servers.
    `started`: the sign that a server has started. `restore`: the way back from a lost majority.
    """

    title: str
    members: str
    look: str
    health: str
    commands: Mapping[str, tuple[str, ...]]
    when: Mapping[str, str] = field(default_factory=dict)
    started: str = "on {name}, `{members} -stale` lists a leader"  # the gossip calls a dead server alive for a while
    restore: str = "see: raftsim guide lost-quorum"
    version: str = ""
    heartbeat: str = "100ms"
    election: tuple[str, str] = ("500ms", "1s")
    times_of: str = "raftsim"
    pre_vote: bool = True
    own_timeout: bool = False
    takeover_s: float = 0.5
    transfer_s: float = 1.0
    hands_over: bool = False
    has_autopilot: bool = False
    removes_dead_s: float | None = None
    adds_before_start: bool = False
    adds_again: bool = False
    follows_moves: bool = False
    refuse_change: Callable[[Change, Membership], str] = lambda _change, _members: ""
    older: tuple[tuple[tuple[int, int], Mapping[str, Any]], ...] = field(default=(), repr=False)

    def at(self, version: str) -> Product:
        """The product in this release, such as "1.7.3". With "" the newest one."""
        if not (numbers := release(version)):
            return self
        product = replace(self, version=version)
        for since, before in self.older:
            if numbers < since:
                product = replace(product, **{**before, "commands": {**product.commands, **before.get("commands", {})}})
        return product

    @property
    def name(self) -> str:
        """Such as `Consul 1.7.3`."""
        return f"{self.title} {self.version}".rstrip()

    def election_pause_s(self, least_s: float, most_s: float) -> tuple[float, float]:
        """The least and the most time without writes after a leader has ended, with these election timeouts.

        The timer of a follower with `own_timeout` may end just too early to notice the silence, and then runs once
        more. Without pre-vote a second candidate splits the vote, which costs another timeout. Each further split
        vote would cost one more, so the most time is no bound.
        """
        noticed_s = most_s + least_s * self.own_timeout
        return 0.8 * least_s, noticed_s + most_s * (not self.pre_vote) + self.takeover_s  # less two heartbeats

    def remove(self, id: str, address: str = "") -> str:
        """The command that removes a server. Without an own id its id is its address."""
        command = self.commands["remove"][0].strip("`").format(name=id, id=id)
        return command if id != address else command.replace("-peer-id=", "-peer-address=").replace("-id=", "-address=")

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


_UNHEALTHY: Final = "etcd answers 'etcdserver: unhealthy cluster'"
_BEHIND: Final = "etcd answers 'etcdserver: can only promote a learner member which is in sync with leader'"
_TOO_MANY: Final = "etcd answers 'etcdserver: too many learner members in cluster'"


def _loses_quorum(change: Change, members: Membership) -> str:
    """HashiCorp's Raft begins a change that it cannot commit, unlike raftsim."""
    after = members.after(change, starts=True)
    had, has = (2 * len(each.voters - each.down) > len(each.voters) for each in (members, after))
    lost = had and after.voters and not has
    return "too few of the new voters are up; the leader would try it, and writes would stop" if lost else ""


def _etcd_refuses(change: Change, members: Membership) -> str:
    """The answer of etcd with `--strict-reconfig-check` and one learner at a time, which are its defaults."""
    op, name = change
    active = len(members.voters - members.down)
    if op == REMOVE:
        needed = 1 + (len(members.voters) - 1) // 2
        return _UNHEALTHY if name in members.voters - members.down and active - 1 < needed else ""
    if name in members.voters:
        return "" if op == VOTER else f"etcd cannot take the vote from {name}: remove it, and add it as a learner"
    if name in members.non_voters:
        return _BEHIND if op == VOTER and name in members.down else ""
    if active < len(members.voters):
        return _UNHEALTHY
    return _TOO_MANY if op == LEARNER and members.non_voters else ""


def _agent(program: str, remove: str, transfer: str, leave: str) -> Mapping[str, tuple[str, ...]]:
    """The commands of Nomad, Consul and raftsim, whose agents join by their configuration."""
    start = ("on {name}: start the agent with `retry_join`",)
    return {
        "add": start,
        "add voter": start,
        "promote": ("the autopilot does it",),
        "transfer": (f"`{program} operator raft {transfer}={{id}}`",),
        "leave": (leave,),
        "remove": (f"`{program} operator raft remove-peer {remove}={{id}}`",),
        "stop": ("on {name}: stop the agent",),
        "start": ("on {name}: start the agent",),
        "readdress": (leave,) * (program != RAFTSIM) + ("on {name}: start the agent at the new address",),
    }


_CONNECTED: Final = (
    "etcd answers 'unhealthy cluster' until the members have been connected for 5 s;"
    " `etcdctl endpoint health --cluster` shows that they are"
)
_ACTIVE: Final = "if {name} is active, first `vault operator step-down`: it can hang after it has removed itself"
_TERMINATE: Final = "on {name}: stop the agent, with `leave_on_terminate` in its configuration"
_JOIN: Final = ("on {name}: `vault operator raft join LEADER_ADDRESS`", "on {name}: `vault operator unseal`")
_MOVE: Final = "{name} is without a vote for 20 to 40 s; if it is down and cannot leave, for minutes"
_PEERS: Final = (
    "stop all servers, write on each remaining one DATA/{}/peers.json, a JSON list with the `id` ({}) and the Raft"
    " `address` of each of them, and {} them"
)
_hashicorp = partial(
    Product,
    heartbeat="500ms",
    election=("5s", "10s"),
    own_timeout=True,
    has_autopilot=True,
    refuse_change=_loses_quorum,
)
_with_gossip = partial(_hashicorp, takeover_s=2.0, adds_again=True, when={"readdress": _MOVE})

RAFTSIM: Final = "raftsim"
PRODUCTS: Final = {  # by the value of `product` in scenario files
    RAFTSIM: Product(
        "raftsim",
        "raftsim operator raft list-peers",
        "raftsim server members",
        "raftsim operator autopilot health",
        _agent("raftsim", "-peer-id", "transfer-leadership -peer-id", _TERMINATE),
        follows_moves=True,
    ),
    "nomad": _with_gossip(
        "Nomad",
        "nomad operator raft list-peers",
        "nomad server members",
        "nomad operator autopilot health",
        _agent("nomad", "-peer-id", "transfer-leadership -peer-id", _TERMINATE),
        restore=_PEERS.format("server/raft", "in DATA/server/node-id", "start"),
        heartbeat="100ms",
        election=("1s", "2s"),
        times_of="Nomad with raft_multiplier 1",
        removes_dead_s=40.0,
        older=(
            ((1, 9), {"pre_vote": False}),
            ((1, 8), {"health": "nomad server members"}),
            ((1, 7), {"commands": {"transfer": ()}}),
        ),
    ),
    "consul": _with_gossip(
        "Consul",
        "consul operator raft list-peers",
        "consul members",
        "consul operator autopilot state",
        _agent("consul", "-id", "transfer-leader -id", "on {name}: `consul leave`"),
        restore=_PEERS.format("raft", "in DATA/node-id", "start"),
        times_of="Consul with raft_multiplier 5",
        removes_dead_s=16.0,
        older=(
            ((1, 20), {"pre_vote": False}),
            ((1, 15), {"commands": {"transfer": ()}}),
            ((1, 9), {"health": "consul members"}),
        ),
    ),
    "vault": _hashicorp(
        "Vault",
        "vault operator raft list-peers",
        "vault status",
        "vault operator raft autopilot state",
        {
            "add": _JOIN,
            "add voter": _JOIN,
            "promote": ("the autopilot does it",),
            "transfer": ("`vault operator step-down`, to any server",),
            "leave": ("`vault operator raft remove-peer {name}`", "on {name}: stop the server"),
            "remove": ("`vault operator raft remove-peer {name}`",),
            "stop": ("on {name}: stop the server",),
            "start": ("on {name}: start the server", "on {name}: `vault operator unseal`"),
        },
        when=dict.fromkeys(("leave", "remove"), _ACTIVE),
        started="`{health}` says that {name} is healthy",
        restore=_PEERS.format("raft", "its node_id", "start and unseal"),
        times_of="Vault with performance_multiplier 5",
        takeover_s=20.0,
        transfer_s=5.0,
        hands_over=True,
        older=(((1, 18), {"pre_vote": False}),),
    ),
    "etcd": Product(
        "etcd",
        "etcdctl member list",
        "etcdctl endpoint status --cluster",
        "etcdctl alarm list",
        {
            "add": (
                "`etcdctl member add {name} --learner --peer-urls=URL`",
                "on {name}: start etcd with `--initial-cluster-state=existing`",
            ),
            "add voter": ("`etcdctl member add {name} --peer-urls=URL`",),
            "promote": ("`etcdctl member promote {id}`",),
            "transfer": ("`etcdctl move-leader {id}`",),
            "leave": ("`etcdctl member remove {id}`, which also stops it",),
            "remove": ("`etcdctl member remove {id}`",),
            "stop": ("on {name}: stop etcd",),
            "start": ("on {name}: start etcd",),
            "readdress": ("`etcdctl member update {id} --peer-urls=URL`", "on {name}: restart etcd at the new URL"),
        },
        when={
            **dict.fromkeys(("add", "add voter", "leave", "remove"), _CONNECTED),
            "promote": "first wait until `etcdctl endpoint status --cluster` shows about the same raft index for {name}"
            " as for the leader; until then etcd answers 'can only promote a learner member which is in sync'",
            "transfer": "the leader must be among the endpoints; `etcdctl endpoint status --cluster` names it",
        },
        started="`etcdctl endpoint health --cluster` says {up} healthy members",
        restore="run `etcdctl snapshot save FILE` at one remaining member, stop all, run there `etcdutl snapshot"
        " restore FILE --name=NAME --data-dir=NEW --initial-cluster=NAME=URL --initial-advertise-peer-urls=URL`"
        " (etcdctl before 3.5), start it with NEW, and add the others anew",
        election=("1s", "2s"),
        times_of="etcd",
        hands_over=True,
        adds_before_start=True,
        refuse_change=_etcd_refuses,
        older=(((3, 5), {"pre_vote": False}),),
    ),
}


def keys_of_twin(text: str) -> dict[str, str]:
    """The keys `product` and `version` of a twin's `cluster`. Earlier releases wrote them in comments only."""
    first = re.match(r"# A twin of an? (\w+) cluster", text)
    if first is None or first[1].lower() not in PRODUCTS:
        return {}
    versions = re.findall(r"^ +- \{id: .*\}  # .*version (\d{1,4}\.\d{1,4}\.\d{1,4})", text, re.MULTILINE)
    return {"product": first[1].lower(), **({"version": min(versions, key=release)} if versions else {})}
