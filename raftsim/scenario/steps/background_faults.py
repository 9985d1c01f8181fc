"""Inject random background faults and clock drift until `clear_faults`. Each random fault ends automatically."""

from collections.abc import Sequence
from functools import partial

from raftsim.faults.fault import ServerFault
from raftsim.faults.kinds.clocks import DriftClock
from raftsim.faults.kinds.links import Cut, LinkFault
from raftsim.faults.kinds.processes import Wipe
from raftsim.faults.table import ActiveFault, out_of_service
from raftsim.scenario.model.effect_monitor import EffectMonitor
from raftsim.scenario.model.scenario_model import Background, BackgroundFaultSpec, ClockDrift
from raftsim.scenario.steps.run_context import RunContext


class BackgroundFaults:
    def __init__(self, context: RunContext, background: Background) -> None:
        self._effective_count = 0  # number of finished faults that took effect
        self._context = context
        self._background = background
        self._rng = context.random_for("background")
        self._exempt_until: dict[str, float] = {}  # server -> the time until which it's exempt from new faults
        self._effects = EffectMonitor(context.target, self._record_effect, faults_expire=True)
        # A fault stays here until its scheduled end, even if a step clears it earlier.
        self._active: list[ActiveFault] = []
        menu = background.menu
        if not background.use_all:
            menu = tuple(self._rng.sample(menu, self._rng.randint(1, len(menu))))
        self._menu = menu
        context.say(f"background: {', '.join(spec.kind.name for spec in menu)}")
        self._schedule_next()

    def count_effective(self) -> int:
        """Return the number of faults that took effect, including the active ones."""
        return self._effective_count + sum(bool(watch.effect.count()) for watch in self._effects.watches)

    @property
    def _has_network_fault(self) -> bool:
        """Whether a background network fault is active. Only one can be active at a time."""
        return any(isinstance(row.fault, LinkFault) for row in self._active)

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
        context = self._context
        self._schedule_next()
        spec = self._rng.choice(self._menu)
        duration_s = max(self._background.min_down_s, spec.lasts.draw(self._rng))
        servers = self._choose_servers(spec)
        if not servers:
            return
        fault = spec.kind.for_background(self._rng, servers, spec.values)
        if fault.unmet_precondition(context.fault_table.world):
            return
        text = f"background {fault.name} {fault.describe()}"
        context.prepare_for(fault)
        row = self._effects.inject(fault, text)
        self._active.append(row)
        context.say(f"{text} for {duration_s:.3f} s")
        context.timed_actions.at(context.target.now() + duration_s, partial(self._clear, row))

    def _clear(self, row: ActiveFault) -> None:
        self._active.remove(row)
        self._context.fault_table.clear([row])
        for server in out_of_service([row]):
            self._exempt_until[server] = self._context.target.now() + self._background.min_up_s

    def _choose_servers(self, spec: BackgroundFaultSpec) -> Sequence[str]:
        """Return the servers that a fault may involve, or nothing if the constraints don't allow it."""
        context = self._context
        kind = spec.kind
        if issubclass(kind, LinkFault) and self._has_network_fault:
            return ()
        if issubclass(kind, Wipe) and self._background.keep_copies and not context.view().all_caught_up():
            return ()
        if kind.interrupts_service:
            name = self._pick_server(spec)
            return () if name is None else (name,)
        if issubclass(kind, ServerFault):
            return spec.server.find(context.view())[:1]
        if issubclass(kind, Cut) and self._background.keep_quorum and out_of_service(self._active):
            return ()
        return context.target.names

    def _pick_server(self, spec: BackgroundFaultSpec) -> str | None:
        """Return a server that is eligible for a fault, or None."""
        context = self._context
        now = self._context.target.now()
        victims = [name for name in spec.server.find(context.view()) if self._exempt_until.get(name, 0.0) <= now]
        name = victims[0] if victims else None
        if (
            name is None
            or name in out_of_service(self._active) | context.server_groups.paused
            or not context.target.is_up(name)
        ):
            return None
        if self._background.keep_quorum and (self._has_network_fault or not self._keeps_quorum_without(name)):
            return None
        return name

    def _keeps_quorum_without(self, name: str) -> bool:
        """Return whether a majority of the voters would stay in service without this server."""
        view = self._context.view()
        status = view.leader_status()
        servers = status["configuration"]["servers"] if status is not None else ()
        voters = [view.names_by_id.get(server["id"]) for server in servers if server["voter"]]
        remaining = set(self._context.server_groups.in_service()) - out_of_service(self._active) - {name}
        return len(remaining.intersection(voters)) > len(voters) // 2


def drift_clock(context: RunContext, clock: ClockDrift) -> None:
    """Run a clock fast until it's off by `max_error_s`, then run it slow, and keep alternating."""
    table = context.fault_table
    name = clock.server
    existing = table.forget(table.of(DriftClock, name))
    table.inject(DriftClock(name, 1 + clock.drift))
    if clock.drift and clock.max_error_s is not None:
        reversed_drift = ClockDrift(name, -clock.drift, clock.max_error_s)
        # The clock offset swings from one limit to the other. The first swing starts at zero, so it's half as long.
        swing_s = clock.max_error_s * (2 if existing else 1)
        context.timed_actions.at(
            context.target.now() + swing_s / abs(clock.drift), lambda: drift_clock(context, reversed_drift)
        )
