"""Operator steps, which send requests to a server's operator API."""

import json
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final
from urllib.parse import quote

from raftsim.faults.kinds.processes import Stop, Wipe
from raftsim.products.facts import Membership
from raftsim.products.needs import Need
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.scenario.model.direct_reads import read_in_call
from raftsim.scenario.model.direct_writes import is_new, write_in_call
from raftsim.scenario.model.history_periods import Restore
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.operator_calls import Call, Reply, remove_peer, transfer_leadership
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import ProductFaults
from raftsim.scenario.steps.graceful_stop import stop_server, transfer_if_leader
from raftsim.scenario.steps.response_matching import (
    expand_body,
    expand_references,
    expand_times,
    format_reply,
    mismatch,
    value_at,
)
from raftsim.scenario.steps.run_context import Ended, RunContext, SavedState
from raftsim.scenario.steps.run_report import INVALID, LIVENESS
from raftsim.scenario.steps.wait_for_leader import has_ready_leader, must_wait, wait_for_leader
from raftsim.server.committed_configurations import votes_of
from raftsim.server.requests import OK, REFUSED, UNKNOWN

RETRY_DELAY_S: Final = 0.5  # delay between attempts when `retry` is set
_SNAPSHOT: Final = "/v1/operator/snapshot"
AUTOPILOT_S: Final = 15.0  # autopilot promotes a server after it has been healthy for 10 s
LEAVE_S: Final = 20.0  # Consul exits at most 15 s after it starts to leave, and Nomad sooner


@dataclass(frozen=True, slots=True)
class RetryPolicy:
    """Which server to send a request to, how long to wait for each response, and how long to retry if it's rejected."""

    via: Selector
    within_s: float
    retry_s: float

    async def wait_for_leader(self, context: RunContext, *, can_retry: bool = True) -> None:
        """Wait until there's a leader to send the request to, unless the retries will do that."""
        if not (can_retry and self.retry_s):
            await wait_for_leader(context, self.via, self.within_s)


async def _select(context: RunContext, server: Selector, retry_policy: RetryPolicy) -> tuple[str, ...]:
    """Return the selected servers. With `retry`, wait until the selector matches, such as when a leader is elected."""
    if retry_policy.retry_s:
        await context.wait(lambda view: bool(server.find(view)), retry_policy.retry_s)
    return context.find(server)


@dataclass(frozen=True, slots=True)
class Remove:
    server: Selector
    retry_policy: RetryPolicy
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        await self.retry_policy.wait_for_leader(context)
        servers = await _select(context, self.server, self.retry_policy)
        binding = context.bind(self.bind, servers)
        context.announce("remove", self.server.text, servers, binding)
        for name in servers:
            await self.retry_policy.wait_for_leader(context)
            if context.product.removes_dead_s and context.view().membership(context.target.ids[name]) == REMOVE:
                context.say(f"autopilot has already removed {name}")
                continue
            _check_product(context, ((REMOVE, name),))
            if context.real_servers_lack(Need.REMOVED_SERVER_STAYS_REMOVED):
                await self._remove_gossip_member(context, name)
            else:
                await _remove(context, name, self.retry_policy)
                if context.product.readds_running_servers and context.target.is_up(name):
                    context.unwanted.add(name)

    async def _remove_gossip_member(self, context: RunContext, name: str) -> None:
        """The leader can re-add the server between two polls, so only its response is sure to show the removal."""
        id, within_s = context.target.ids[name], self.retry_policy.within_s

        def is_re_added(view: ObservedState) -> bool:
            return view.membership(id) == LEARNER

        def is_settled(view: ObservedState) -> bool:
            return is_re_added(view) or view.server_groups.configurations.excludes(id)

        await _remove(context, name, self.retry_policy, trusts_reply=True)
        context.target.discard_statuses()
        if not await context.wait(is_settled, within_s):
            problem = f"no server confirmed the removal of {name} within {context.limit(within_s)}"
            raise context.timed_out(problem, within_s, context.advisor().on_servers(()))
        if is_re_added(context.last_view):
            context.report_re_added(name)
        else:
            context.unwanted.add(name)


async def _remove(context: RunContext, name: str, retry_policy: RetryPolicy, *, trusts_reply: bool = False) -> None:
    id = context.target.ids[name]

    def is_done(view: ObservedState, reply: Reply) -> bool:
        if trusts_reply and reply.outcome == OK:
            return True
        # If the server was never seen as a member, a configuration without it may predate its addition.
        groups = view.server_groups
        return groups.configurations.excludes(id) and (reply.outcome == OK or name in groups.removed)

    via, reply = await _retry_until_done(context, f"remove {name}", retry_policy, remove_peer(id), is_done)
    context.say(f"removed {name} via {via} (outcome: {reply.outcome})")


@dataclass(frozen=True, slots=True)
class Leave:
    """Make each server transfer its leadership, remove it from the cluster, and stop it."""

    server: Selector
    retry_policy: RetryPolicy
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        await self.retry_policy.wait_for_leader(context)
        servers = await _select(context, self.server, self.retry_policy)
        binding = context.bind(self.bind, servers)
        for name in servers:
            if not context.target.is_up(name):
                advice = f"Use {context.syntax.step('remove', name)} instead"
                raise Ended(INVALID, f"leave {name}: the server is down", advice=advice)
            await self.retry_policy.wait_for_leader(context)
            _check_product(context, ((REMOVE, name),), stops=True)
            await transfer_if_leader(context, name)
            if context.runs_product:
                await self._leave_product(context, name)
            else:
                await _remove(context, name, self.retry_policy)
                if context.target.is_up(name):  # A disk fault may have stopped it during the removal.
                    await stop_server(context, name)
        context.announce("leave", self.server.text, servers, binding)

    async def _leave_product(self, context: RunContext, name: str) -> None:
        """Check the configuration last, because a leader can re-add the server until it has left the gossip pool."""
        target, within_s = context.target, self.retry_policy.within_s
        assert isinstance(target.faults, ProductFaults)
        await _remove(context, name, self.retry_policy, trusts_reply=True)
        context.prepare_for(Stop(name))
        if target.faults.start_leaving(name) and not await context.wait(lambda _: not target.is_up(name), LEAVE_S):
            raise context.violated(f"{name} didn't leave the gossip pool within {context.limit(LEAVE_S)}", LIVENESS)
        await stop_server(context, name)
        if not await context.wait(lambda view: view.server_groups.configurations.excludes(target.ids[name]), within_s):
            problem = f"{name} was still a member {context.limit(within_s)} after it left"
            raise context.timed_out(problem, within_s, context.advisor().on_servers(()))


@dataclass(frozen=True, slots=True)
class Change:
    """Change the membership in one step. Each server becomes a voter, becomes a non-voter, or is removed."""

    changes: tuple[tuple[str, Selector], ...]  # an operation from raft/roles.py, and the servers it applies to
    retry_policy: RetryPolicy
    wait: bool  # if False, continue without waiting for the response
    text: str
    bind: str | None = None

    async def execute(self, context: RunContext) -> None:
        await self.retry_policy.wait_for_leader(context, can_retry=self.wait)
        changes = tuple((op, name) for op, selector in self.changes for name in context.find(selector))
        label = f"change {self.text}" + context.bind(self.bind, tuple(name for _, name in changes))
        _check_product(context, changes)
        if self.wait:
            context.say(label, verb="change")
            await _change(context, label, changes, self.retry_policy)
            context.report.expectations += 1
            context.say("done")
        else:
            via = context.find(self.retry_policy.via)[0]
            context.target.call(via, context.prepare_change(changes))
            context.say(f"{label} via {via}", verb="change")


@dataclass(frozen=True, slots=True)
class Join:
    """Start new servers and add them to the cluster.

    If `member` is False, the servers are only started. If `voter` is True, they're promoted once they catch up. `zones`
    either has one zone per server or is empty.
    """

    names: tuple[str, ...]
    zones: tuple[str, ...]
    member: bool
    voter: bool
    raft_protocol: int | None  # None means the same version as the other servers
    retry_policy: RetryPolicy
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        names = tuple(
            name for requested in self.names for name in context.server_groups.bound.get(requested, (requested,))
        )
        if self.member:
            await self.retry_policy.wait_for_leader(context)
        product = context.product
        # A new voter starts as a learner, unless the product that's being modeled adds it before it starts.
        if len(names) > 1 and self.voter and product.has_one_learner and not product.adds_before_start:
            for number, name in enumerate(names):
                await replace(self, names=(name,), zones=self.zones[number : number + 1], bind=None).execute(context)
            context.bind(self.bind, names)
            return
        _check_product(context, tuple((VOTER if self.voter else LEARNER, name) for name in names))
        for name, zone in zip(names, self.zones or (None,) * len(names), strict=True):
            if name in context.target.names:
                _rejoin(context, name, keeps=zone is None and self.raft_protocol is None)
            else:
                context.target.faults.add(name, zone, self.raft_protocol)
                context.joined(name)
        binding = context.bind(self.bind, names)
        verb = "join" if self.member else "start"
        context.say(f"{verb} {', '.join(names)}{binding}", verb=verb, subject=", ".join(names))
        if not self.member:
            return
        await _change(context, f"join {', '.join(names)}", tuple((LEARNER, name) for name in names), self.retry_policy)
        if self.voter:
            ids = [context.target.ids[name] for name in names]
            if not await context.wait(lambda view: all(map(view.is_caught_up, ids)), self.retry_policy.within_s):
                raise context.timed_out(
                    f"{', '.join(names)} didn't catch up within {context.limit(self.retry_policy.within_s)}",
                    self.retry_policy.within_s,
                    context.advisor().on_servers(names),
                )
            longer_policy = replace(
                self.retry_policy, retry_s=max(self.retry_policy.retry_s, self.retry_policy.within_s)
            )
            await _promote(context, names, longer_policy)
        noun = "voter" if self.voter else "non-voter"
        role = f"a {noun}" if len(names) == 1 else f"{noun}s"
        context.say(f"{', '.join(names)} joined as {role}")
        if self.voter and context.product.adds_before_start:
            for name in names:
                await stop_server(context, name)
            context.say(f"{context.product.title} adds a voter before it starts, so start {' '.join(names)} next")


def _rejoin(context: RunContext, name: str, *, keeps: bool) -> None:
    """Restart a removed server with an empty disk. `keeps` is True if the step doesn't set a zone or protocol."""
    if context.view().membership(context.target.ids[name]) != REMOVE:
        raise Ended(INVALID, f"{name} is already a member, so it can't join")
    if not keeps:
        raise Ended(INVALID, f"{name} can't change its zone or Raft protocol when it rejoins")
    context.inject(Wipe(name))
    context.fault_table.repair(Wipe, name)


@dataclass(frozen=True, slots=True)
class SaveSnapshot:
    """Save a snapshot of the cluster's state, as an operator would. It doesn't include later writes."""

    name: str
    retry_policy: RetryPolicy

    async def execute(self, context: RunContext) -> None:
        await self.retry_policy.wait_for_leader(context)
        writes = context.expected_values()
        started_s = context.requests.timestamp()
        call = Call("GET", _SNAPSHOT, as_owner=True)
        archive = await _snapshot_request(context, "save", self.name, self.retry_policy, call)
        context.snapshots[self.name] = SavedState(archive, writes, started_s, context.target.now())


@dataclass(frozen=True, slots=True)
class RestoreSnapshot:
    """Restore the cluster's state from a saved snapshot. All later writes are lost, even acknowledged ones."""

    name: str
    retry_policy: RetryPolicy
    min_index: int = 0

    async def execute(self, context: RunContext) -> None:
        await self.retry_policy.wait_for_leader(context)
        saved = context.snapshots[self.name]
        completed_counts = [batch.completed_counts() for batch in context.batches]
        query = f"?min_index={self.min_index}" if self.min_index else ""
        call = Call("PUT", _SNAPSHOT + query, saved.archive, as_owner=True)
        sent_s = context.requests.timestamp()
        try:
            await _snapshot_request(context, "restore", self.name, self.retry_policy, call)
        except Ended:
            context.requests.end_guarantees(sent_s)  # The restore may still take effect.
            raise
        if context.target.now() - sent_s > self.retry_policy.within_s * context.target.slack:
            context.requests.end_guarantees(sent_s)  # An attempt that timed out may still take effect.
        for batch, completed in zip(context.batches, completed_counts, strict=True):
            batch.restored(completed)
        context.restored = saved.writes
        restore = Restore(saved.began, saved.ended, sent_s, context.target.now())
        context.server_groups.history.restores.append(restore)


async def _snapshot_request(
    context: RunContext, verb: str, snapshot: str, retry_policy: RetryPolicy, call: Call
) -> bytes:
    """Send a snapshot request and return the response body. Raises Ended if the request fails."""
    label = f"{verb} {snapshot}"
    via, reply = await _retry_until_done(context, label, retry_policy, call, lambda *_: True, verb=verb)
    if reply.outcome != OK:
        raise context.violated(f"{label} via {via}: {format_reply(reply)}")
    context.say(f"{label} via {via}  {format_reply(reply)}", verb=verb)
    return reply.content


@dataclass(frozen=True, slots=True)
class Promote:
    """Promote non-voters to voters once they've kept up with the leader for `after_stable_s` seconds."""

    server: Selector
    after_stable_s: float
    retry_policy: RetryPolicy
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        waits_anyway = self.after_stable_s or self.retry_policy.retry_s or context.product.has_autopilot
        awaits_election = not waits_anyway and must_wait(context, self.retry_policy.via)
        if awaits_election:
            await self.retry_policy.wait_for_leader(context)
        servers = await _select(context, self.server, self.retry_policy)
        binding = context.bind(self.bind, servers)
        _check_product(context, tuple((VOTER, name) for name in servers))
        if self.after_stable_s:
            await _wait_stable(context, servers, self)
        ids = [context.target.ids[name] for name in servers]
        if awaits_election:  # A new leader rejects the promotion until it has heard from the servers.
            await context.wait(lambda view: all(map(view.is_caught_up, ids)), self.retry_policy.within_s)

        def all_are_voters(view: ObservedState) -> bool:
            return all(view.membership(id) == VOTER for id in ids)

        by_autopilot = context.product.has_autopilot and await context.wait(all_are_voters, AUTOPILOT_S)
        if not by_autopilot:
            await _promote(context, servers, self.retry_policy)
        context.announce("promote", self.server.text, servers, binding)


async def _promote(context: RunContext, servers: tuple[str, ...], retry_policy: RetryPolicy) -> None:
    await _change(context, f"promote {', '.join(servers)}", tuple((VOTER, name) for name in servers), retry_policy)


async def _wait_stable(context: RunContext, servers: tuple[str, ...], step: Promote) -> None:
    """Wait until the servers have been stable for `after_stable_s` seconds without interruption.

    A stable server follows the leader and has nearly all committed entries.
    """
    since = context.target.now()

    def is_stable(view: ObservedState) -> bool:
        nonlocal since
        if not all(name in view.followers() and view.is_caught_up(context.target.ids[name]) for name in servers):
            since = context.target.now()
        return context.target.now() - since >= step.after_stable_s

    if not await context.wait(is_stable, step.retry_policy.within_s + step.after_stable_s):
        raise context.violated(
            f"{', '.join(servers)} didn't keep up with the leader for {step.after_stable_s:g} s",
            LIVENESS,
            advice=context.advisor().on_servers(servers),
        )


@dataclass(frozen=True, slots=True)
class Transfer:
    """Transfer leadership to the selected server."""

    server: Selector
    retry_policy: RetryPolicy
    wait: bool
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        await self.retry_policy.wait_for_leader(context)
        name = (await _select(context, self.server, self.retry_policy))[0]
        binding = context.bind(self.bind, (name,))
        if not context.product.commands["transfer"]:
            raise context.violated(f"{context.product.name} has no command to transfer leadership")
        call = transfer_leadership(context.target.ids[name])

        def is_done(view: ObservedState, reply: Reply) -> bool:
            return reply.outcome == OK or view.leader() == name

        if not self.wait:
            await self.retry_policy.wait_for_leader(context, can_retry=False)
            via = context.find(self.retry_policy.via)[0]
            context.target.call(via, call)
            context.announce("transfer", self.server.text, (name,), f"{binding}, via {via}")
            return
        context.announce("transfer", self.server.text, (name,), binding)
        label = f"transfer {self.server.text} = {name}{binding}"
        await _retry_until_done(context, label, self.retry_policy, call, is_done, needed=(name,))
        context.report.expectations += 1
        context.say("done")


@dataclass(frozen=True, slots=True)
class Operator:
    """Send an arbitrary request to the operator API and check the response. `target` may contain `${name}`."""

    server: Selector
    method: str
    target: str
    send: str  # the JSON body, or "" for none
    token: str
    reset_index: str  # the number or `${name}` for the reset file of a lost management token, or "0" for no file
    status: int | None
    body: Any  # the expected body for `response_matching.body_matches`, or None to accept any body
    within_s: float
    retry_s: float
    text: str
    keep: tuple[tuple[str, str], ...] = ()  # the response values to save, as (name, path) pairs
    as_owner: bool = False

    async def execute(self, context: RunContext) -> None:
        deadline = context.target.now() + self.retry_s * context.target.slack
        while True:
            await wait_for_leader(context, self.server, self.within_s)
            name, reply = await send_request(context, self)
            problem = mismatch(reply, self.status, expand_body(self.body, context))
            problem = problem or self._keep(context, reply)
            context.say(f"operator {self.text} = {name}  {format_reply(reply)}", verb="operator")
            if not problem:
                context.report.expectations += 1
                return
            if context.target.now() >= deadline:
                raise context.violated(f"operator {self.text}: {problem}")
            await context.spend(lambda _: False, RETRY_DELAY_S)

    def _keep(self, context: RunContext, reply: Reply) -> str:
        """Save values from the response for later steps. Returns an error message if one is missing, or else ""."""
        for name, path in self.keep:
            try:
                context.kept[name] = value_at(reply, path)
            except ValueError as error:
                return f"can't keep {name}: {error} in {format_reply(reply)}"
        return ""


async def send_request(context: RunContext, step: Operator) -> tuple[str, Reply]:
    """Send the request and wait for the response. Returns the server's name and the response."""
    name = context.find(step.server)[0]
    reply = await call_operator(context, name, step, wait=True)
    if reply is None:
        raise context.timed_out(
            f"operator {step.text}: no response within {context.limit(step.within_s)}",
            step.within_s,
            context.advisor().on_servers((name,)),
        )
    return name, reply


async def call_operator(context: RunContext, name: str, step: Operator, *, wait: bool) -> Reply | None:
    """Send the request to a server, and add it to the history. Returns None if there's no response yet."""
    target = expand_references(expand_times(step.target, context), context, partial(quote, safe=""))
    body = expand_references(step.send, context, lambda value: json.dumps(value)[1:-1]).encode()
    reset_index = expand_references(step.reset_index, context)
    if not re.fullmatch(r"[0-9]{1,19}", reset_index):
        raise Ended(INVALID, f"operator {step.text}: 'reset_file' requires an index, but {step.reset_index} isn't one")
    call = Call(step.method, target, body, expand_references(step.token, context), int(reset_index), step.as_owner)
    called = context.requests.timestamp()
    ticket = context.target.call(name, call)
    if wait:
        await context.wait(lambda _: ticket.reply is not None, step.within_s)
    reply = ticket.reply if wait else None
    if write := write_in_call(call):
        outcome = UNKNOWN if reply is None else reply.outcome
        if reply is None or not write.only_creates or outcome != OK or is_new(json.loads(reply.body)):
            context.record_write(write, outcome)
            context.requests.add_http_write(write, called, outcome, reply.content if reply else b"")
    elif reply is not None and (path := read_in_call(call)):
        context.requests.add_http_read(path, called, reply)
    elif context.runs_product and call.method != "GET":
        context.requests.add_opaque_call()  # Each product has its own endpoints for writing keys.
    return reply


def _check_product(context: RunContext, changes: tuple[tuple[str, str], ...], *, stops: bool = False) -> None:
    """End the run if the emulated product would reject these changes."""
    if reason := product_refusal(context, changes, stops=stops):
        raise context.violated(reason)


def product_refusal(context: RunContext, changes: tuple[tuple[str, str], ...], *, stops: bool = False) -> str:
    """Return why the emulated product would reject these changes, or "" if its servers should get the request."""
    if not context.has_safeguards and all(op == REMOVE for op, _ in changes):
        return ""
    return context.product.refuses(changes, _current_membership(context), stops=stops)


def _current_membership(context: RunContext) -> Membership:
    """Return the members of the leader's configuration."""
    view = context.view()
    ids = context.target.ids
    names = context.target.names
    configuration = view.configuration()
    votes = {} if configuration is None else votes_of(configuration)
    members = frozenset(name for name in names if ids[name] in votes)
    voters = frozenset(name for name in members if votes[ids[name]])
    down = frozenset(name for name in names if not context.target.is_up(name))
    return Membership(voters, members - voters, down)


async def _change(
    context: RunContext, label: str, changes: tuple[tuple[str, str], ...], retry_policy: RetryPolicy
) -> None:
    def is_done(view: ObservedState, reply: Reply) -> bool:
        return reply.outcome == OK or all(view.membership(context.target.ids[name]) == op for op, name in changes)

    voters = tuple(name for op, name in changes if op == VOTER)
    await _retry_until_done(context, label, retry_policy, context.prepare_change(changes), is_done, needed=voters)


async def _retry_until_done(
    context: RunContext,
    label: str,
    retry_policy: RetryPolicy,
    call: Call,
    is_done: Callable[[ObservedState, Reply], bool],
    *,
    verb: str = "",
    needed: tuple[str, ...] = (),
) -> tuple[str, Reply]:
    """Send a request until it succeeds, and return the last server tried and its response.

    Without `retry_s`, there's only one attempt. After any response that isn't a rejection, `is_done` checks whether the
    request took effect. `verb` labels the output lines that report retries. `needed` lists the servers that must be
    reachable, in addition to a quorum.
    """
    deadline = context.target.now() + retry_policy.retry_s * context.target.slack
    while True:
        name, response, in_time = await _attempt(context, retry_policy, call, is_done)
        reply = response if in_time else None
        if reply is not None and reply.outcome != REFUSED:
            return name, reply
        if context.target.now() >= deadline:
            awaits_election = not name and must_wait(context, retry_policy.via)
            if awaits_election and await context.wait(has_ready_leader, retry_policy.within_s):
                continue  # A short `retry` mustn't make the step give up sooner than it would without one.
            advice = context.advisor().on_servers((name, *needed) if name else needed)
            if reply is not None:
                raise context.violated(f"{label} via {name} was rejected: {format_reply(reply)}", advice=advice)
            via = f"via {name}" if name else "(no server available)"
            cause = f": {format_reply(response)}" if response is not None and response.outcome != OK else ""
            raise context.timed_out(
                f"{label} {via} didn't complete within {context.limit(retry_policy.within_s)}{cause}",
                retry_policy.within_s,
                advice,
            )
        context.say(f"{label}: {format_reply(reply)}, retrying", verb=verb)
        await context.spend(lambda _: False, RETRY_DELAY_S)


async def _attempt(
    context: RunContext, retry_policy: RetryPolicy, call: Call, is_done: Callable[[ObservedState, Reply], bool]
) -> tuple[str, Reply | None, bool]:
    """Make one attempt, and return the server's name, its response if any, and whether the attempt ended in time.

    The name is "" if no server is available.
    """
    await retry_policy.wait_for_leader(context)
    servers = retry_policy.via.find(context.view()) if retry_policy.retry_s else context.find(retry_policy.via)
    if not servers:
        return "", None, False
    ticket = context.target.call(servers[0], call)

    def is_finished(view: ObservedState) -> bool:
        reply = ticket.reply
        return reply is not None and (reply.outcome == REFUSED or is_done(view, reply))

    in_time = await context.wait(is_finished, retry_policy.within_s)
    return servers[0], ticket.reply, in_time
