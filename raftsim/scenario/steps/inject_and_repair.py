"""The steps that inject a fault from the catalog into selected servers, and the steps that clear faults."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from raftsim.faults.fault import AnyFault, ServerFault
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import ClogLinks, LinkFault
from raftsim.faults.kinds.processes import Crash, Outage, Pause
from raftsim.faults.table import ActiveFault, FaultTable
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID, VACUOUS
from raftsim.scenario.steps.server_step import ServerStep


@dataclass(frozen=True)
class InjectFault:
    """Inject a fault into each selected server.

    `values` holds the fault's parameters. `text` is the step's value as written, if it's more than a selector.
    """

    kind: type[ServerFault[Any]]
    server: Selector
    bind: str | None = None
    values: Mapping[str, object] = field(default_factory=dict)
    text: str = ""

    @property
    def verb(self) -> str:
        return DiskFault.name if issubclass(self.kind, DiskFault) else self.kind.name

    @property
    def keywords(self) -> str:
        """The words that identify the fault in a file."""
        return f"{self.verb}: {self.kind.key()}" if issubclass(self.kind, DiskFault) else self.verb

    async def execute(self, context: RunContext) -> None:
        servers = self._find(context)
        binding = context.bind(self.bind, servers)
        value = self.text or self.server.text
        has_variants = self.verb != self.kind.name or self.kind.requires_a_parameter  # then the verb says too little
        faults = [self.kind(name, **self.values) for name in servers]
        problems = [self._unmet_precondition(context, fault) for fault in faults]
        report = context.no_effect if all(problems) else context.vacuous.append
        for name, fault, problem in zip(servers, faults, problems, strict=True):
            if problem:
                report(f"{self.verb} {value}: {problem}")
                continue
            try:
                self._inject(context, fault, f"{self.verb} {self.text if has_variants else name}")
            except ValueError as error:
                raise Ended(INVALID, f"{self.verb} {value}: {error}") from None
        context.announce(self.verb, value, servers, binding)

    def _find(self, context: RunContext) -> tuple[str, ...]:
        return context.find(self.server)

    def _unmet_precondition(self, context: RunContext, fault: AnyFault) -> str:
        return fault.unmet_precondition(context.fault_table.world)

    def _inject(self, context: RunContext, fault: AnyFault, text: str) -> None:
        context.inject(fault, text)


class InjectOutage(InjectFault):
    """A step that takes servers down, whose effect is checked immediately."""

    def _inject(self, context: RunContext, fault: AnyFault, text: str) -> None:
        context.inject(fault)
        is_down = not context.target.is_up(fault.location)
        context.report.faults.append((text, int(is_down)))
        if not is_down:
            raise Ended(VACUOUS, f"{self.verb} {self.server.text}: {fault.location} is still up")


class InjectCrash(InjectOutage):
    """The `crash` step. Users often take a crash of a whole zone for the loss of that zone, which costs far more."""

    def _inject(self, context: RunContext, fault: AnyFault, text: str) -> None:
        super()._inject(context, fault, text)
        groups = context.server_groups
        zone = groups.zone_of.get(fault.location)
        if zone and not context.report.crashed_zone:
            servers = {name for name in groups.names if groups.zone_of.get(name) == zone} - groups.removed
            if servers and all(context.fault_table.of(Crash, name) for name in servers):
                context.report.crashed_zone = zone


class InjectPause(InjectFault):
    """The `pause` step, which skips servers that are down, and can take over a background pause."""

    def _find(self, context: RunContext) -> tuple[str, ...]:
        return context.find(self.server, where=context.target.is_up, qualifier=" that is up")

    def _unmet_precondition(self, context: RunContext, fault: AnyFault) -> str:
        is_paused_by_step = context.effects.of(Pause, fault.location)
        return super()._unmet_precondition(context, fault) if is_paused_by_step else ""


@dataclass(frozen=True, slots=True)
class RepairFault:
    """Clear the faults in `kind`'s family on each selected server. `key` is the key under `verb` that asks for it.

    With `needs_fault`, the run is vacuous if there was nothing to clear.
    """

    kind: type[AnyFault]
    server: Selector
    verb: str
    key: str
    text: str
    bind: str | None = None
    needs_fault: bool = False

    @property
    def keywords(self) -> str:
        return f"{self.verb}: {self.key}"

    async def execute(self, context: RunContext) -> None:
        servers = context.find(self.server)
        binding = context.bind(self.bind, servers)
        repaired = [name for name in servers if context.fault_table.repair(self.kind, name)]
        if self.needs_fault and not repaired:
            context.vacuous.append(f"{self.verb} {self.text}: no selected server had this fault")
        context.announce(self.verb, self.text, servers, binding)


@dataclass(frozen=True, slots=True)
class Resume(ServerStep):
    verb = "resume"

    def find(self, context: RunContext) -> tuple[str, ...]:
        running = context.find(self.server, where=context.target.is_up, qualifier=" that is up")
        return context.affected(
            f"resume {self.server.text}", running, context.server_groups.paused.__contains__, "paused"
        )

    async def execute_on(self, context: RunContext, name: str) -> None:
        context.fault_table.repair(Pause, name)


@dataclass(frozen=True, slots=True)
class Heal:
    """Clear every link fault, except those of the `kept` classes."""

    kept: tuple[type[AnyFault], ...] = ()

    async def execute(self, context: RunContext) -> None:
        faults = context.fault_table.of(LinkFault)
        isolated = sorted(context.server_groups.isolated)
        if not faults:
            context.vacuous.append("heal all: no server was isolated")
        _clear_links(context.fault_table, self.kept)
        without_isolation = "links" if faults else "nothing"
        context.announce("heal", "all", tuple(isolated), subject=", ".join(isolated) or without_isolation)


@dataclass(frozen=True, slots=True)
class ClearFaults:
    """Stop the background faults, clear every fault except those of the `kept` classes, and start all servers."""

    kept: tuple[type[AnyFault], ...] = ()

    async def execute(self, context: RunContext) -> None:
        table = context.fault_table
        context.timed_actions.clear()
        context.effects.finish(context.background)
        clear_all_but_outages(table, self.kept)
        restarted = [name for name in context.target.names if table.repair(Outage, name)]
        started = [name for name in restarted if context.target.is_up(name)]
        context.say(f"clear_faults: started {', '.join(started)}" if started else "clear_faults", verb="clear_faults")
        for name in restarted:
            context.failed_starts.pop(name, None)
            if name not in started:  # The run continues, because a later step may rescue or remove the server.
                context.failed_starts[name] = f"{name} failed to start: {context.target.halted(name)}"
                context.say(context.failed_starts[name])


def clear_all_but_outages(table: FaultTable[Any], kept: tuple[type[AnyFault], ...] = ()) -> None:
    _clear_links(table, kept)
    # Repair a server before it resumes or restarts.
    table.clear(sorted(table.of(DiskFault), key=lambda row: row.fault.location))
    on_servers = [row for row in table.rows if not isinstance(row.fault, (Outage, *kept))]
    table.clear(sorted(on_servers, key=lambda row: (row.fault.interrupts_service, row.fault.location)))


def _clear_links(table: FaultTable[Any], kept: tuple[type[AnyFault], ...]) -> None:
    table.clear(in_repair_order([row for row in table.of(LinkFault) if not isinstance(row.fault, kept)]))


def in_repair_order(rows: list[ActiveFault]) -> list[ActiveFault]:
    """Clogs end after cuts, which would drop the messages that they release. A server is repaired before it resumes."""
    return sorted(rows, key=lambda row: (isinstance(row.fault, Pause), isinstance(row.fault, ClogLinks)))
