"""Compares what a lock's holder was promised with what a leader then decides.

A successful acquisition or renewal promises twice the TTL, counted from the request's arrival. Each decision is
measured on the clock of the leader that makes it, so the check is exact with any clock fault.
"""

from dataclasses import dataclass, field
from math import inf
from typing import ClassVar, Final

from raftsim.server.requests import OK, Command, Outcome, RenewLock, RestoreStep
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import LEASES
from raftsim.storm.promises.received import Promises, Received, Report, holder_of, stored_variable, variable_command
from raftsim.storm.rules import ROUNDING_S

_LEASE_TTLS: Final = 2

_Clocks = dict[str, float]  # every server's clock at one moment


@dataclass(slots=True)
class _Lease:
    """One holder's claim to one lock. If the holder has asked for different durations, these are the shortest."""

    name: str
    length_s: float = inf
    delay_s: float = inf
    promised_at: float = -inf
    clocks: _Clocks = field(default_factory=dict)  # at `promised_at`
    may_have_ended: bool = False  # whether the holder or a leader has tried to release the lock
    # The latest renewal's time by the leader's clock, keyed by the leader's term and the variable's modify index.
    renewed: dict[tuple[int, int], float] = field(default_factory=dict)


class Leases(Promises):
    request_types: ClassVar[tuple[type, ...]] = (Command, RenewLock, RestoreStep)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._leases: dict[tuple[str, str, str], _Lease] = {}  # by namespace, path, and lock ID
        self._requests: dict[Received, tuple[_Lease, _Clocks]] = {}  # the pending acquisitions and renewals
        self._has_restore = False

    def on_request(self, received: Received) -> None:
        request = received.request
        if isinstance(request, Command):
            self._on_command(received, request.data)
        elif isinstance(request, RenewLock):
            if lease := self._leases.get((request.namespace, request.path, request.id)):
                self._requests[received] = lease, self._clocks()
        else:
            self._has_restore = True

    def _on_command(self, received: Received, data: bytes) -> None:
        if not (b"acquire" in data or b"release" in data or b"expire" in data):  # Most commands needn't be decoded.
            return
        command = variable_command(received.node, data)
        if command is None:
            return
        match command.kind, command.arguments:
            case "acquire", (_, _, str(id), int(ttl_ns), int(delay_ns)):
                lease = self._leases.setdefault((*command.key, id), _Lease(f"{id}'s lock on {command.key[1]}"))
                lease.length_s = min(lease.length_s, _LEASE_TTLS * ttl_ns / 1e9)
                lease.delay_s = min(lease.delay_s, delay_ns / 1e9)
                if command.session is None:  # A session may only be repeating an old result.
                    self._requests[received] = lease, self._clocks()
            case "release" | "expire", (_, str(id), *_) if (*command.key, id) in self._leases:
                lease = self._leases[(*command.key, id)]
                lease.may_have_ended = True
                if command.kind == "expire":
                    self._require_over(received, lease, lease.length_s + lease.delay_s, "started to remove")

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        if received not in self._requests:
            return
        lease, clocks = self._requests.pop(received)
        if outcome.kind != OK or outcome.forwarded or outcome.value is None:
            return
        is_granted = outcome.value["result"] == "ok"
        if isinstance(received.request, RenewLock):
            self._check_renewal(received, received.request, lease, is_granted=is_granted)
        if is_granted and received.time > lease.promised_at:
            lease.promised_at, lease.clocks = received.time, clocks

    def _check_renewal(self, received: Received, renewal: RenewLock, lease: _Lease, *, is_granted: bool) -> None:
        node = received.node
        variable = stored_variable(node, (renewal.namespace, renewal.path))
        holder = holder_of(variable)
        if not is_granted:
            # A restore may give a lock a new ID, so that neither the current nor the archived holder can renew it.
            is_renamed = self._has_restore and holder is not None
            if holder == renewal.id or not (lease.may_have_ended or is_renamed):
                self._require_over(received, lease, lease.length_s, "rejected a renewal of")
        elif holder != renewal.id:
            self._report(LEASES, received.server, f"renewed {lease.name}, but the holder is {holder or 'no one'}")
        else:
            tenure, now = (node.raft.term, variable["ModifyIndex"]), node.clock.now()
            gap_s = now - lease.renewed.get(tenure, now)
            lease.renewed = {tenure: now}
            if gap_s > _LEASE_TTLS * variable["Lock"]["TTL"] / 1e9 + ROUNDING_S:
                problem = f"renewed {lease.name} {gap_s:.3f} s after the last renewal, when the lease had expired"
                self._report(LEASES, received.server, problem)

    def _require_over(self, received: Received, lease: _Lease, promised_s: float, action: str) -> None:
        elapsed_s = received.node.clock.now() - lease.clocks.get(received.server, -inf)
        if elapsed_s < promised_s - ROUNDING_S:
            promise = f"the request that was promised {promised_s:g} s at {lease.promised_at:.6f} s"
            self._report(LEASES, received.server, f"{action} {lease.name} only {elapsed_s:.3f} s after {promise}")

    def _clocks(self) -> _Clocks:
        return {name: host.clock.now() for name, host in self._world.hosts.items()}
