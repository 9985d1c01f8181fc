"""Inject random background faults and clock drift until the `calm` step. Each random fault ends automatically."""

from __future__ import annotations

from itertools import permutations
from typing import Final

from raftsim.scenario.model.fault_table import Fault
from raftsim.scenario.model.partition_shapes import SHAPES, links_of_server
from raftsim.scenario.model.scenario_model import Background, BackgroundFaultSpec, ClockDrift
from raftsim.scenario.steps.run_context import RunContext

BASELINE_SYNC_S: Final = 0.0003  # the baseline sync time, which a `slow` disk fault multiplies


class BackgroundFaults:
    def __init__(self, context: RunContext, background: Background) -> None:
        self._effective_count = 0  # number of finished faults that took effect
        self._context = context
        self._background = background
        self._rng = context.random_for("background")
        self._exempt_until: dict[str, float] = {}  # server -> the time until which it's exempt from new faults
        self._active: list[Fault] = []  # A fault stays here until its scheduled end, even if a step clears it earlier.
        menu = background.menu
        if not background.use_all:
            menu = tuple(self._rng.sample(menu, self._rng.randint(1, len(menu))))
        self._menu = menu
        context.say(f"background: {', '.join(chance.kind for chance in menu)}")
        self._schedule_next()

    def count_effective(self) -> int:
        """Return the number of faults that took effect, including the active ones."""
        return self._effective_count + sum(
            bool(fault.effect_count()) for fault in self._active if fault.report is not None
        )

    @property
    def _out_of_service(self) -> set[str]:
        """The servers that are crashed, paused, or isolated by a background fault."""
        return {fault.server for fault in self._active if fault.server and fault.kind != "disk"}

    @property
    def _has_network_fault(self) -> bool:
        """Whether a background network fault is active. Only one can be active at a time."""
        return any(fault.kind == "links" for fault in self._active)

    def _record_effect(self, _text: str, effect_count: int, _no_effect_reason: str) -> None:
        if effect_count:
            self._effective_count += 1

    def _schedule_next(self) -> None:
        context = self._context
        context.timed_actions.at(
            context.target.now() + self._background.every.draw(self._rng), self._inject_random_fault
        )

    def _inject_random_fault(self) -> None:
        """Inject one fault if the constraints allow it, and schedule its end."""
        self._schedule_next()
        chance = self._rng.choice(self._menu)
        duration_s = max(self._background.min_down_s, chance.lasts.draw(self._rng))
        fault = self._inject(chance)
        if fault is None:
            return
        fault.report = self._record_effect
        self._active.append(fault)
        context = self._context

        def end_fault() -> None:
            self._active.remove(fault)
            context.fault_table.end([fault])
            if fault.kind != "disk":
                self._exempt_until[fault.server] = context.target.now() + self._background.min_up_s

        context.say(f"background {chance.kind} {fault.text or fault.server} for {duration_s:.3f} s")
        context.timed_actions.at(context.target.now() + duration_s, end_fault)

    def _pick_server(self, chance: BackgroundFaultSpec) -> str | None:
        """Return a server that is eligible for a fault, or None."""
        context = self._context
        now = self._context.target.now()
        victims = [name for name in chance.server.find(context.view()) if self._exempt_until.get(name, 0.0) <= now]
        name = victims[0] if victims else None
        if (
            name is None
            or name in self._out_of_service | context.server_groups.paused
            or not context.target.is_up(name)
        ):
            return None
        if self._background.keep_quorum and (self._has_network_fault or not self._keeps_quorum_without(name)):
            return None
        return name

    def _keeps_quorum_without(self, name: str) -> bool:
        """Return whether a majority of the members would stay in service without this server."""
        view = self._context.view()
        leader = view.leader()
        members = set(view.members(leader)) if leader is not None else set()
        remaining = members & set(self._context.server_groups.in_service()) - self._out_of_service - {name}
        return len(remaining) > len(members) // 2

    def _inject(self, chance: BackgroundFaultSpec) -> Fault | None:
        """Inject the fault and return it, or return None if the constraints don't allow it."""
        context = self._context
        background = self._background
        kind = chance.kind
        faults = context.target.faults
        names = context.target.names
        name = ""
        if kind in ("isolate", "partition", "duplicate", "loss") and self._has_network_fault:
            return None
        if kind == "wipe" and background.keep_copies and not context.view().all_caught_up():
            return None
        if kind in ("crash", "wipe", "pause", "isolate"):
            name = self._pick_server(chance) or ""
            if not name:
                return None
        match kind:
            case "crash":
                fault = context.goes_down(name)
                context.target.crash(name)
                return fault
            case "wipe":
                fault = context.goes_down(name)
                fault.effect_count = context.wipe(name)
                return fault
            case "pause":
                fault = Fault("pause", name, effect_count=faults.pause(name))
            case "isolate":
                fault = Fault("links", name, links=links_of_server(name, names))
            case "partition":
                if len(names) < 2 or (background.keep_quorum and self._out_of_service):
                    return None
                shape = self._rng.choice(chance.value)
                shuffled = self._rng.sample(names, len(names))
                fault = Fault("links", text=f"{shape} = {' '.join(shuffled)}", links=SHAPES[shape](shuffled))
            case "slow_disk":
                servers = chance.server.find(context.view())
                if not servers:
                    return None
                sync_s = chance.value.draw(self._rng)
                slowness = max(2, round(sync_s / BASELINE_SYNC_S))
                effect_count = faults.disk(servers[0], "slow", slowness)
                fault = Fault(
                    "disk", servers[0], f"{servers[0]}, {sync_s * 1000:.0f} ms per sync", effect_count, level=slowness
                )
            case _:  # extra message loss or duplication
                links = set(permutations(names, 2))
                changes = {kind: chance.value}
                fault = Fault("links", text=f"{chance.value:.0%}", links=links, changes=changes)
        return context.fault_table.begin(fault)


def drift_clock(context: RunContext, clock: ClockDrift) -> None:
    """Run a clock fast until it's off by `max_error_s`, then run it slow, and keep alternating."""
    table = context.fault_table
    name = clock.server
    existing = [fault for fault in table.of("clock", name) if not fault.text]
    drift = existing[0] if existing else table.begin(Fault("clock", name))
    drift.level = 1 + clock.drift
    context.target.faults.clock(name, table.clock_rate(name), 0.0)
    if clock.drift and clock.max_error_s is not None:
        reversed_drift = ClockDrift(name, -clock.drift, clock.max_error_s)
        # The clock offset swings from one limit to the other. The first swing starts at zero, so it's half as long.
        swing_s = clock.max_error_s * (2 if existing else 1)
        context.timed_actions.at(
            context.target.now() + swing_s / abs(clock.drift), lambda: drift_clock(context, reversed_drift)
        )
