"""Records the faults and requests of a swarm run in the protocol tier as a scenario."""

from typing import Any, Final

from raftsim.agent.import_state_machine import NamedMachine
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.swarm.swarm_run import Execution
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.links import ClogLinks, Cut, LinkChange
from raftsim.faults.table import Repair
from raftsim.scenario.language.write_faults import fault_steps, repair_step
from raftsim.scenario.language.write_setup import scenario_head
from raftsim.scenario.language.yaml_output import Document, Step, duration
from raftsim.scenario.model.operator_calls import CHANGES
from raftsim.server.requests import ChangeMembership, Command, Query, Relay, TransferLeadership
from raftsim.sim.world import World
from raftsim.trace import events
from raftsim.trace.events import Event

_KEYWORDS: Final = {op: keyword for keyword, op in CHANGES.items()}


def record(plan: RunPlan, machine: str) -> Document:
    """Run a plan, and return an unnamed scenario with the same actions at the same times, where steps exist for them.

    `machine` is the name of a custom state machine, or empty.
    """
    recorder = _Recorder()
    execution = Execution(plan, [recorder.observe], NamedMachine(machine) if machine else None)
    recorder.world = execution.world
    execution.world.faults.observer = recorder.observe_fault
    execution.result()
    recorder.catch_up()
    return {**scenario_head(execution.setup), "steps": recorder.steps}


class _Recorder:
    def __init__(self) -> None:
        self.world: World  # assigned later, because a world needs its observers first
        self.steps: list[Step] = []
        self._time_s = 0.0  # when the last step ends
        self._has_clogs = False
        self._relayed: dict[str, Any] = {}  # server -> the request that another server just forwarded to it

    def observe(self, event: Event) -> None:
        node, subject = event.node, event.subject
        if event.kind == events.FAULT and subject[0] == "add":
            self._add({"join": {"ids": [subject[1]], "member": False}})
        elif event.kind == events.DELIVER and isinstance(subject, Relay):
            self._relayed[node] = subject.request
        elif event.kind == events.REQUEST and self._relayed.pop(node, None) is not subject[1]:
            self._add_request(node, subject[1])

    def observe_fault(self, change: AnyFault | Repair) -> None:
        if not isinstance(change, Repair):
            self._has_clogs |= isinstance(change, ClogLinks)
            self._add(*fault_steps(change, self.world.names))
        elif change.family is Cut and self._has_clogs:  # A swarm's clogs always last for their whole time.
            self._add({**repair_step(change), "keep_clogs": True})
        elif change.family is not LinkChange:  # `fault_steps` can't express those, so there's nothing to repair.
            self._add(repair_step(change))

    def catch_up(self) -> None:
        """Make the scenario run until the current time."""
        now_s = round(self.world.now, 6)
        if now_s > self._time_s:
            self.steps.append({"run": duration(now_s - self._time_s)})
            self._time_s = now_s

    def _add_request(self, server: str, request: object) -> None:
        if not self.world.is_up(server):
            return
        name_of = self.world.name_of
        options = {"via": server, "wait": False}
        if isinstance(request, Command):
            self._add({"put": 1, **options})
        elif isinstance(request, Query) and not request.stale:
            self._add({"get": {"count": 1, "every": "1s"}, **options})
        elif isinstance(request, TransferLeadership):
            self._add({"transfer": name_of(request.id) if request.id else "follower", **options})
        elif isinstance(request, ChangeMembership):
            self._add({"change": {name_of(id): _KEYWORDS[op] for op, id, _ in request.changes}, **options})

    def _add(self, *steps: Step) -> None:
        self.catch_up()
        self.steps += steps
