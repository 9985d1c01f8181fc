"""Send one membership request to a faulty cluster, and observe the response and what the cluster can do afterward."""

import json
import signal
from collections.abc import Callable
from contextlib import closing, nullcontext
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import NamedTuple
from unittest.mock import patch

from raftsim.agent.config_values import RETRY_INTERVAL
from raftsim.agent.main import STOP_TIMEOUT_S
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.links import CutLinks
from raftsim.faults.kinds.processes import Stop
from raftsim.network.link_faults import LinkFaults
from raftsim.scenario import Cluster
from raftsim.scenario.agents import agent_servers
from raftsim.scenario.model.operator_calls import CHANGES, Call, change_members
from raftsim.server import requests
from raftsim.server.failure_detector import PING_INTERVAL_S, SILENCE_S
from tests.conformance.faulty_clusters import LEADER, describe, distinct, faults_among, faults_of, voters
from tests.conformance.implementations import AGENT, SETTLE_S

FOLLOWER = "n2"
# These servers are only started for the requests that need them.
NON_VOTER, NEW, REMOVED = "non-voter", "new", "removed"
NOTICE_S = SILENCE_S + 2 * PING_INTERVAL_S  # by then, elections are over and every server has noticed a fault
RETRY_S = float(RETRY_INTERVAL.removesuffix("s"))
RESPONSE_S = 40
WRITE = Call("PUT", "/v1/var/example", b'{"Items": {"a": "b"}}')


class Request(NamedTuple):
    """`send` takes a `Run`, the server that gets the request, and its subject. It returns facts."""

    name: str
    kind: type
    subject: str
    send: Callable

    def __str__(self):
        return f"{self.name} ({self.subject})"


def _select(method, route, key, run, via, subject):
    value = run.target.ids[subject] if key == "id" else run.target.address(subject)
    return run.send(via, Call(method, f"{route}?{key}={value}"))


def _change(ops, run, via, subject):
    """Apply the first of `ops` to the subject, and the second one to the leader."""
    changes = zip(ops, (subject, LEADER), strict=False)
    return run.send(
        via, change_members((CHANGES[op], run.target.ids[name], run.target.address(name)) for op, name in changes)
    )


def _force_leave(prune, run, via, subject):
    return run.send(via, Call("PUT", f"/v1/agent/force-leave?node={subject}.global&prune={prune}"))


def _invite(run, via, subject):
    return run.send(via, Call("PUT", f"/v1/agent/join?address={run.target.address(subject)}"))


def _ask_to_join(run, via, subject):
    return _invite(run, subject, via)


def _leave(run, _via, subject):
    return run.leave(subject)


def _requests():
    for subject in (LEADER, FOLLOWER, NON_VOTER):
        for key in ("id", "address"):
            remove = partial(_select, "DELETE", "/v1/operator/raft/peer", key)
            transfer = partial(_select, "PUT", "/v1/operator/raft/transfer-leadership", key)
            yield Request(f"delete by {key}", requests.RemovePeer, subject, remove)
            yield Request(f"transfer by {key}", requests.TransferLeadership, subject, transfer)
        for op in CHANGES:
            yield Request(f"change to {op}", requests.ChangeMembership, subject, partial(_change, [op]))
        for prune in ("false", "true"):
            force_leave = partial(_force_leave, prune)
            yield Request(f"force-leave with prune={prune}", requests.ForceLeave, subject, force_leave)
        yield Request("leave", requests.AnnounceLeave, subject, _leave)
    yield Request("replace the leader", requests.ChangeMembership, NON_VOTER, partial(_change, ["voter", "remove"]))
    yield Request("remove with the leader", requests.ChangeMembership, FOLLOWER, partial(_change, ["remove", "remove"]))
    for subject in (NEW, REMOVED):
        yield Request("add", requests.ChangeMembership, subject, partial(_change, ["non-voter"]))
        yield Request("invite", requests.ContactServers, subject, _invite)
        yield Request("ask to join", requests.Join, subject, _ask_to_join)


REQUESTS = tuple(_requests())


@dataclass(frozen=True)
class Case:
    """A cluster of `size` voters gets `fault`. After `delay_s`, server `via` gets the request."""

    size: int
    fault: AnyFault
    delay_s: float
    request: Request
    via: str

    def __str__(self):
        return f"{self.size} voters, {describe(self.fault)}, {self.delay_s:g} s later: {self.request} via {self.via}"


def cases(size, request):
    """Return a case for each fault, up to symmetry, in a fixed random order. The delay and `via` are also random."""
    names = voters(size)
    faults = faults_among(names)
    if request.subject not in names:
        faults += faults_of(extra_name(size), names)
    rng = Random(f"{size}/{request}")
    result = [
        Case(size, fault, rng.choice((0, NOTICE_S)), request, rng.choice((LEADER, rng.choice(names[1:]))))
        for fault in distinct(faults, [name for name in names[1:] if name != request.subject])
    ]
    rng.shuffle(result)
    return result


def extra_name(size):
    return voters(size + 1)[-1]


def observe(case, tier, seed, *, cuts_like_live=False):
    """Run a case on a new cluster with the tier's defaults, and return a set of facts.

    With `cuts_like_live`, agents drop messages as live servers do, instead of the network dropping TCP segments.
    """
    setup = {"nodes": case.size, "leader": LEADER, "raft_protocol": 3}
    link_faults = LinkFaults()
    with (
        patch.object(agent_servers, "MessageFaults", lambda *_: link_faults) if cuts_like_live else nullcontext(),
        closing(Cluster.simulated(seed, tier=tier, cluster=setup)) as cluster,
    ):
        run = Run(cluster, tier)
        subject = run.prepare(case.request.subject)
        run.sleep(Random(seed).uniform(0, PING_INTERVAL_S))  # Otherwise, agents always ping just after the request.
        if cuts_like_live and isinstance(case.fault, CutLinks):
            link_faults.cuts = {(run.target.ids[src], run.target.ids[dst]) for src, dst in case.fault.targets}
        else:
            run.target.fault_table.inject(case.fault)
        run.sleep(case.delay_s)
        facts = case.request.send(run, case.via, subject)
        run.sleep(NOTICE_S)
        facts |= {f"during the fault, {fact}" for fact in run.abilities()}
        link_faults.cuts = set()
        run.target.fault_table.repair(case.fault.family, case.fault.location)  # A server that has left stays down.
        run.sleep(NOTICE_S)
        if case.request.kind is requests.Join and subject not in cluster.configuration().non_voters:
            run.sleep(RETRY_S)
        return facts | {f"after the fault, {fact}" for fact in run.abilities()}


class Run:
    def __init__(self, cluster, tier):
        self._cluster = cluster
        self._tier = tier
        self.target = cluster._context.target

    def sleep(self, seconds):
        self.target.wait(lambda: False, seconds)

    def prepare(self, subject):
        """Start the request's subject if it isn't a voter, and return its name."""
        cluster = self._cluster
        if subject == NEW:
            subject = extra_name(len(cluster.names))
            self.target.faults.add(subject, None, None)
        elif subject in (NON_VOTER, REMOVED):
            is_removed, subject = subject == REMOVED, cluster.add_peer().server
            if is_removed:
                self.sleep(SETTLE_S)
                assert cluster.remove_peer(subject).kind == "ok"
        self.sleep(SETTLE_S)
        return subject

    def send(self, via, call):
        if self.target.fault_table.world.is_paused(via):
            self.target.call(via, call)  # The server gets the request when it resumes.
            return set()
        ticket = self.target.call(via, call)
        self.target.wait(lambda: ticket.reply is not None, RESPONSE_S)
        reply = ticket.reply
        if reply is None:
            return {"no response"}
        facts = {f"response: {reply.status} {reply.outcome}"}
        if "/join?" in call.target and reply.status == 200:  # A failed join also has this status.
            facts.add(f"joined: {json.loads(reply.content)['num_joined']}")
        return facts

    def leave(self, name):
        """Shut a server down as an agent with `leave_on_terminate` does. Scenarios have no step for that."""
        world = self.target.fault_table.world
        if not world.is_up(name) or world.is_paused(name):
            return set()
        if self._tier == AGENT:
            world.configure(name, {"leave_on_terminate": True})
            world.signal(name, signal.SIGHUP)
            self.target.fault_table.inject(Stop(name))
            self.target.wait(lambda: world.servers[name].process is None, RESPONSE_S)
            return {f"left: {'left the cluster' in world.output(name)}"}
        pending = world.leave(name)
        self.target.wait(lambda: pending.outcome is not None, STOP_TIMEOUT_S)
        has_left = pending.outcome is not None and pending.outcome.kind == requests.OK
        self.target.fault_table.inject(Stop(name))
        return {f"left: {has_left}"}

    def abilities(self):
        """Return the configuration, the servers that accept a write, and the leader's view of its fault tolerance."""
        target = self.target
        tickets = {
            name: target.call(name, WRITE) for name in target.names if not target.fault_table.world.is_paused(name)
        }
        self.sleep(SETTLE_S)
        served = [name for name, ticket in tickets.items() if ticket.reply and ticket.reply.status == 200]
        configuration = self._cluster.configuration()
        facts = {f"voters: {sorted(configuration.voters)}", f"non-voters: {sorted(configuration.non_voters)}"}
        facts.add(f"writes work through {served}")
        status = target.statuses().get(target.leader())
        if served and status:
            facts.add(f"failure tolerance: {status['autopilot']['failure_tolerance']}")
        return facts
