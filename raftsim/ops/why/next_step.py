"""Chooses the next step from a diagnosis: the part of its repair to run before checking again.

A screen remembers nothing between two verdicts. So a step is only offered alone if the next diagnosis continues the
same repair. Steps that depend on each other, such as a backup, a wipe, and a restore, are offered together.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import takewhile
from typing import Any, Final

from raftsim.base.phrases import listed
from raftsim.ops.why.case import Case
from raftsim.ops.why.diagnosis import Diagnosis, Health
from raftsim.ops.why.findings import Action, Cause, Step
from raftsim.ops.why.gaps import missing_evidence
from raftsim.ops.why.repair import host_steps
from raftsim.ops.why.repair.inventory import local_replica
from raftsim.products.observation import LocalProcess


class Kind(StrEnum):
    """The values are public."""

    CLEAR_FAULTS = "clear_faults"
    START = "start"
    RESUME = "resume"
    RECOVER = "recover"
    REPAIR = "repair"  # several different actions
    WAIT = "wait"
    MANUAL = "manual"


_LABELS: Final = {
    Action.CLEAR_FAULTS: "Clear the faults",
    Action.START: "Start {}",
    Action.RESUME: "Resume {}",
    Action.RECOVER: "Recover from {}",
}
_WAIT_FOR_ELECTION: Final = "Wait for the servers to elect a leader."


@dataclass(frozen=True, slots=True)
class NextStep:
    """`label` names the `steps` for a button, and `text` explains them. Waiting and manual work have no steps."""

    kind: Kind
    label: str
    text: str
    steps: tuple[Step, ...] = ()
    choices: tuple[NextStep, ...] = ()  # the steps that keep each of a local cluster's histories

    @property
    def servers(self) -> list[str]:
        return list(dict.fromkeys(step.target for step in self.steps if step.target))

    @property
    def command(self) -> str:
        return " && ".join(step.command for step in self.steps if step.command)

    @property
    def confirmation(self) -> str:
        """What the user must agree to before the steps run, or "" if they're harmless."""
        conditions = dict.fromkeys(step.condition for step in self.steps if step.condition)
        return f"Only continue if {', and '.join(conditions)}." if conditions else ""

    def without_commands(self) -> NextStep:
        return replace(self, steps=tuple(replace(step, command="") for step in self.steps))

    def plain(self) -> dict[str, Any]:
        return {
            "kind": self.kind.value,
            "label": self.label,
            "text": self.text,
            "confirm": self.confirmation,
            "command": self.command,
            "actions": [{"kind": str(one.action), "server": one.target, "command": one.command} for one in self.steps],
            "choices": [choice.plain() for choice in self.choices],
        }


def next_step(diagnosis: Diagnosis) -> NextStep | None:
    """Return None if the cluster is healthy."""
    if diagnosis.health is Health.HEALTHY:
        return None
    case = diagnosis.case
    planned = diagnosis.repair.steps if diagnosis.repair else tuple(_for_other_products(diagnosis))
    # On an operator's own hosts, the steps in words must come first. A local cluster's are only checks.
    steps = [step for step in planned if step.action] if case.processes else list(takewhile(_has_action, planned))
    if not steps or steps[0].action in (Action.AWAIT_LEADER, Action.CHOOSE):
        return _without_button(diagnosis, steps or planned)
    first = steps[0]
    text = " ".join(_reasons(diagnosis, first))
    if first.action in _LABELS:
        same = tuple(takewhile(lambda step: (step.action, step.condition) == (first.action, first.condition), steps))
        label = _LABELS[first.action].format(listed([step.target for step in same]))
        return NextStep(Kind(first.action), label, text, same)
    if diagnosis.health is Health.UNKNOWN and case.cluster.claim and not diagnosis.other_cases:
        return NextStep(Kind.WAIT, "Wait", "Wait until the new leader's state is known.")
    return _together("Repair the cluster", text, steps)


def _together(label: str, text: str, steps: Sequence[Step]) -> NextStep:
    # Clearing the faults can change what's left to repair.
    end = next((index + 1 for index, step in enumerate(steps) if step.action is Action.CLEAR_FAULTS), len(steps))
    descriptions = " ".join(f"{step.description}." for step in steps[:end])
    return NextStep(Kind.REPAIR, label, f"{text} {descriptions}".strip(), tuple(steps[:end]))


def _has_action(step: Step) -> bool:
    return step.action is not None


def _reasons(diagnosis: Diagnosis, step: Step) -> list[str]:
    if step.action is Action.CLEAR_FAULTS:
        return [finding.summary for finding in diagnosis.findings if finding.cause is Cause.INJECTED]
    if step.action is Action.RECOVER:
        return ["Too few voters have their data, so restarts can't restore the quorum."]
    if diagnosis.case.is_halted and step.action is Action.START:
        return ["No server is running."]
    return [finding.summary for finding in diagnosis.findings if step.concerns(finding)][:1]


def _without_button(diagnosis: Diagnosis, steps: Sequence[Step]) -> NextStep:
    cluster = diagnosis.case.cluster
    if steps and steps[0].action is Action.CHOOSE:
        choices = tuple(
            _together(f"Keep the history on {servers}", "", [step for step in repair.steps if step.action])
            for servers, repair in (diagnosis.repair.choices if diagnosis.repair else ())
        )
        return NextStep(Kind.MANUAL, "Choose a history", " ".join(step.as_line() for step in steps), choices=choices)
    if diagnosis.case.processes and not cluster.has_quorum and not _has_disk_problem(diagnosis):
        return NextStep(Kind.WAIT, "Wait", _WAIT_FOR_ELECTION)
    own_steps = (step for finding in diagnosis.findings for step in finding.steps)
    step = next(iter([*steps, *own_steps, *missing_evidence(diagnosis)]), Step("Check again"))
    if diagnosis.health is Health.UNKNOWN and diagnosis.case.processes:
        return NextStep(Kind.WAIT, "Wait", "Wait until every server has been checked.")
    return NextStep(Kind.MANUAL, step.description, step.as_line())


def _has_disk_problem(diagnosis: Diagnosis) -> bool:
    return any(finding.cause is Cause.DISK and finding.servers for finding in diagnosis.findings)


def _for_other_products(diagnosis: Diagnosis) -> Iterator[Step]:
    """Yield the steps that work for any product's local cluster, followed by the findings' own steps."""
    case = diagnosis.case
    injected = (finding for finding in diagnosis.findings if finding.cause is Cause.INJECTED)
    yield from (step for finding in injected for step in finding.steps)
    for process in case.processes:
        if (process.paused or not process.running) and _may_be_member(process, case):
            # Without a member list, nothing shows whether a server was removed with the product's own commands.
            condition = "" if case.cluster.members else "none of these servers was removed from the cluster"
            yield from host_steps.bring_back(local_replica(process), condition)
    yield from (step for finding in diagnosis.findings for step in finding.steps if not step.action)


def _may_be_member(process: LocalProcess, case: Case) -> bool:
    if not (members := case.cluster.members):
        return not process.was_removed
    return any(process.raft_address == one.member.address or process.api_address == one.api_address for one in members)
