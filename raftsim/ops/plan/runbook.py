"""Builds a plan's runbook as data: the product's commands in order, with a check after each step."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import Final, TypedDict

from raftsim.ops.plan.cluster_state import ClusterState
from raftsim.ops.plan.forecast import Prediction, States, forecast_plan
from raftsim.ops.plan.plan import STARTING, Plan, Stage, format_step
from raftsim.ops.plan.server_ids import ServerId, if_leader, new_id, original_id
from raftsim.ops.plan.step_effects import Move
from raftsim.products.procedures import Action, Instruction, Procedure
from raftsim.scenario.language.yaml_output import verb_of
from raftsim.scenario.model.scenario_model import ScenarioCluster

ANY_LEADER: Final = "any"


class NoRunbook(Exception):
    """A step of the plan has no commands. The message is a clause that says why."""


class Expectation(TypedDict, total=False):
    """What must hold after a step. Each list has only the servers to check, not necessarily all that qualify."""

    voters: list[str]
    non_voters: list[str]
    absent: list[str]
    up: list[str]
    caught_up: list[str]
    leader: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RunbookStep:
    """One instruction or check. In `command`, the operator replaces URL and LEADER_ADDRESS."""

    step: int  # the number of the plan's step, or 0 before the first one
    action: Action
    server: str = ""  # the server to act on or to point the CLI at; empty for any member
    command: str = ""
    seconds: float = 0.0
    expect: Expectation | None = None
    description: str
    subject: str = ""  # the server that the step changes
    leaves: bool = False  # a stop during which the server must leave the cluster


@dataclass(frozen=True, slots=True)
class Section:
    """The runbook steps for one step of the plan. `title` is empty before the first step."""

    number: int
    title: str
    steps: tuple[RunbookStep, ...]
    notes: tuple[str, ...] = ()


def runbook(plan: Plan) -> list[Section]:
    """Return a section for the start and for each step of the plan, safe or not. Raises NoRunbook."""
    forecast = forecast_plan(plan)
    stages = plan.stages
    if reason := forecast.rejected or forecast.unverified:
        failing_step = stages[len(forecast.predictions)].step
        assert failing_step is not None
        raise NoRunbook(f"'{format_step(failing_step)}' can't be carried out: {reason}")
    writer = _Writer(plan.cluster)
    return [writer.section(*pair) for pair in zip(stages, forecast.predictions, strict=True)]


def runbook_steps(plan: Plan) -> list[RunbookStep]:
    """Return the runbook as a flat list. Raises NoRunbook."""
    return [step for section in runbook(plan) for step in section.steps]


class _Writer:
    """Writes the sections in order, and tracks the steps that change how a server is identified."""

    def __init__(self, cluster: ScenarioCluster) -> None:
        self._cluster = cluster
        self._product = cluster.product
        self._number = -1
        self._added: set[str] = set()
        self._moved: set[str] = set()

    def section(self, stage: Stage, prediction: Prediction) -> Section:
        self._number += 1
        if stage.step is None:
            return Section(0, "", (*self._initial_checks(prediction.lowest), *self._waits(stage, prediction)))
        title = format_step(stage.step)
        if prediction.moves is None:
            raise NoRunbook(f"'{title}' doesn't specify its servers by name")
        steps: list[RunbookStep] = []
        notes: list[str] = []
        for move in prediction.moves:
            procedure = self._product.procedures.get(move.operation)
            if procedure is None:
                raise NoRunbook(f"{self._product.name} has no command for '{title}'")
            steps += self._instructions(move, procedure)
            notes += [procedure.note.format(name=move.server)] if procedure.note else []
        # Servers that start together may need each other for quorum, so the checks come last.
        checks = [self._check(move, prediction.after_step) for move in prediction.moves]
        steps += [check for index, check in enumerate(checks) if check not in checks[:index]]
        if verb_of(stage.step) in STARTING:
            steps += self._catch_up_checks(prediction.after_step)
        return Section(self._number, title, (*steps, *self._waits(stage, prediction)), tuple(dict.fromkeys(notes)))

    def _instructions(self, move: Move, procedure: Procedure) -> Iterator[RunbookStep]:
        name, before = move.server, move.before
        if move.operation in ("remove", "remove running") and name not in before.members:
            return  # autopilot has removed it
        if move.operation == "transfer" and before.leader == name and self._product.chooses_successor:
            return  # the command would move leadership to another server
        instructions = list(procedure.instructions)
        if move.operation == "wipe" and name not in before.down:
            instructions[:0] = self._product.procedures["crash"].instructions
        if move.operation in ("add", "add voter"):
            instructions[:0] = self._reset(name, before)
            self._added.add(name)
        for instruction in instructions:
            if not (instruction.only_for_leader and name in before.down):
                yield self._step(instruction, move)
        if move.operation in ("readdress", "readdress removed"):
            self._moved.add(name)

    def _reset(self, name: str, before: ClusterState) -> Iterator[Instruction]:
        """Yield the instructions that prepare a former member to join as a new server."""
        if name not in self._added and name not in self._cluster.names:
            return
        if name not in before.down or name in before.sealed:
            yield from self._product.procedures["stop"].instructions
        if name not in before.wiped:
            yield from self._product.procedures["wipe"].instructions

    def _step(self, instruction: Instruction, move: Move) -> RunbookStep:
        name = move.server
        action = instruction.action
        description = instruction.text.format(name=name)
        template = instruction.command
        # A member has no name to look up until its first start.
        server_id = "" if name in move.before.unstarted else self._id(name).word
        if template == self._product.remove_by_id and self._is_identified_by_address(name):
            template = self._product.remove_by_address
        needs_id = bool(template) and ("{id}" in template or instruction.only_for_leader)
        if needs_id and not server_id:
            action = "manual"
            server_id = f"ID_OF_{name}"
            description += f". The model doesn't have its ID, so look it up with `{self._product.members}`"
        command = template.format(name=name, id=server_id)
        if command and instruction.only_for_leader:
            command = if_leader(command, server_id, self._product)
        return RunbookStep(
            step=self._number,
            action=action,
            server=name if instruction.on_server else _other_voter(move) if command else "",
            command=command,
            seconds=instruction.seconds,
            description=description,
            subject=name,
            leaves=instruction.leaves,
        )

    def _is_identified_by_address(self, name: str) -> bool:
        identity = self._cluster.identities.get(name)
        if identity is None or name in self._added or not self._product.remove_by_address:
            return False
        real_id = self._cluster.real_id(name)
        return real_id == identity.address if real_id else self._cluster.raft_protocol == 2

    def _id(self, name: str) -> ServerId:
        if name in self._added:
            return new_id(name, self._product)
        return original_id(name, self._cluster, has_moved=name in self._moved)

    def _initial_checks(self, state: ClusterState) -> Iterator[RunbookStep]:
        """Yield the checks that the cluster matches the model, which may be incomplete or out of date."""
        up = list(state.in_order(state.members - state.down))
        expect: Expectation = {"up": up, "voters": list(state.in_order(state.voters_up)), "leader": ANY_LEADER}
        description = f"the cluster has a leader, and these servers are up: {', '.join(up)}"
        yield self._verify(description, expect, self._product.states_command)
        voters = ", ".join(self._id(name).label for name in state.in_order(state.voters))
        yield self._verify(f"the voters are exactly these: {voters}", {"voters": expect["voters"]})
        yield from self._catch_up_checks([state])
        if self._product.alarm_command:
            yield self._verify("no alarm is listed", {}, self._product.alarm_command)

    def _check(self, move: Move, states: States) -> RunbookStep:
        name, operation = move.server, move.operation
        label = self._id(name).label
        leader_command = self._product.leader_command or self._product.members
        if operation in ("stop", "crash", "power_off", "wipe"):
            if any(state.tolerance < 0 for state in states):
                return self._verify("the servers have stopped. The cluster has no quorum now", {}, "")
            return self._verify(f"the cluster has a leader other than {label}", {"leader": ANY_LEADER}, leader_command)
        if operation in ("leave", "remove", "remove running"):
            return self._verify(f"{label} is no longer listed", {"absent": [name], "leader": ANY_LEADER})
        if operation == "transfer" and self._product.chooses_successor:
            return self._verify("the cluster has a leader", {"leader": ANY_LEADER})
        if operation == "transfer":
            return self._verify(f"{label} is the leader", {"leader": name}, leader_command)
        if operation in ("add voter", "promote", "promote existing"):
            return self._verify(f"{label} is listed as a voter", {"voters": [name]})
        if operation == "add" and self._product.has_autopilot:
            return self._verify(f"{label} is listed", {"up": [name]})
        if operation == "add":
            return self._verify(f"{label} is listed and has started", {"up": [name], "non_voters": [name]})
        return self._start_check(move, states)

    def _start_check(self, move: Move, states: States) -> RunbookStep:
        name, product = move.server, self._product
        command = product.started.format(members=product.members, health=product.health)
        description = f"{self._id(name).label} is up"
        expect: Expectation = {"up": [name]}
        if name in move.before.voters and all(state.tolerance >= 0 for state in states):
            description += " and is a voter, and the cluster has a leader"
            expect = {"up": [name], "voters": [name], "leader": ANY_LEADER}
        # An etcd learner rejects requests about the cluster.
        target = name if name in move.before.voters else _other_voter(move)
        return self._verify(description, expect, command, server=target)

    def _catch_up_checks(self, states: Collection[ClusterState]) -> Iterator[RunbookStep]:
        """Yield a check that the running members have the leader's entries, unless there may be no leader."""
        product = self._product
        running = sorted(frozenset.intersection(*(state.members - state.down for state in states)))
        if len(running) <= 1 or any(state.tolerance < 0 for state in states):
            return
        where = " on each server" if product.progress_is_local else ""
        description = (
            f"these servers have caught up: {', '.join(running)}. Note the leader's `{product.progress_field}`, and"
            f" repeat this command{where} until the others have reached that number"
        )
        # An etcd learner rejects requests about the cluster.
        voters = (name for name in running if all(name in state.voters for state in states))
        target = "" if product.progress_is_local else next(voters, "")
        yield self._verify(description, {"caught_up": running}, product.progress, server=target)

    def _waits(self, stage: Stage, prediction: Prediction) -> Iterator[RunbookStep]:
        """Yield the plan's own wait, and a check for each change by autopilot that later steps can rely on."""
        if stage.wait_s:
            yield RunbookStep(step=self._number, action="wait", seconds=stage.wait_s, description="")
        before, after = prediction.after_step, prediction.after_waits
        members_before = frozenset[str]().union(*(state.members for state in before))
        non_voters_before = frozenset[str]().union(*(state.non_voters for state in before))
        for name in sorted(members_before):
            label = self._id(name).label
            if all(name not in state.members for state in after):
                yield self._verify(f"autopilot has removed {label}", {"absent": [name]})
            elif name in non_voters_before and all(name in state.voters for state in after):
                yield self._verify(f"autopilot has promoted {label}", {"voters": [name]})

    def _verify(
        self, description: str, expect: Expectation, command: str | None = None, server: str = ""
    ) -> RunbookStep:
        members = self._product.members_table or self._product.members
        return RunbookStep(
            step=self._number,
            action="verify",
            server=server,
            command=members if command is None else command,
            expect=expect,
            description=description,
        )


def _other_voter(move: Move) -> str:
    """Return a server to send the command to. A server that removes itself may not get to respond."""
    others = move.before.in_order(move.before.voters_up - {move.server})
    return others[0] if others else ""
