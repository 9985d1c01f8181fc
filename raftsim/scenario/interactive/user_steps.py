"""Run individual steps for a web UI user, and record them as a scenario."""

import json
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from http import HTTPStatus
from typing import Final

from raftsim.base.errors import NoEffect, Refused
from raftsim.base.phrases import listed
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.processes import Crash, Outage
from raftsim.scenario.interactive.recorded_steps import ONE_LEADER, RecordedSteps, transfer_steps
from raftsim.scenario.interactive.repairs import RECOVER, REPAIR, fault_repairs, member_votes, recovery_steps
from raftsim.scenario.interactive.watched_scenario import WatchedScenario
from raftsim.scenario.language.problems import BadScenario, FieldError
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.language.yaml_output import Document, Step, write
from raftsim.scenario.model.direct_writes import VARIABLES
from raftsim.scenario.model.history_check import checkable_history, outdated_read
from raftsim.scenario.model.operator_calls import Reply
from raftsim.scenario.model.target import Target, TargetError
from raftsim.scenario.step_parser import StepParser
from raftsim.scenario.steps import response_matching, run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.fault_actions import Release
from raftsim.scenario.steps.inject_and_repair import InjectFault
from raftsim.scenario.steps.operator_actions import Operator, send_request
from raftsim.scenario.steps.run_context import Ended, Line, RunContext, Unmatched
from raftsim.scenario.steps.run_report import Report

NAME: Final = "by-hand"
# The reply for each step. {} is replaced with the step's subject, and "" means the step's last output line.
STEPS: Final = {
    "crash": "killed {}",
    "power_off": "powered off {}",
    "restart": "restarted {}",
    "stop": "stopped {}",
    "pause": "paused {}",
    "resume": "resumed {}",
    "isolate": "isolated {}",
    "heal": "healed all links",
    "clear_faults": "",
    "peers_json": "",
    "link": "updated the link {}",
    "disk": "updated the disk on {}",
    "clock": "adjusted the clock on {}",
    "wipe": "wiped the disk on {}",
    "partition": "partitioned the network into {}",
    "transfer": "transferred leadership to {}",
    "remove": "removed {}",
    "change": "changed the membership",
    "promote": "promoted {} to voter",
    "demote": "changed the membership",
    "join": "added {}",
    "put": "",
    "get": "",
    "operator": "",
    "hold": "holding {}",
    "deliver": "delivered {}",
    "drop": "dropped {}",
    "duplicate": "duplicated {}",
}
WITHOUT_LEADER: Final = {
    "put": "nothing was written",
    "get": "nothing was read",
    "crash": "no server was killed",
    "power_off": "no server was powered off",
    "isolate": "no server was isolated",
    "remove": "no server was removed",
    "transfer": "there's no leadership to transfer",
}
COMMENT: Final = (
    "Recorded from manual actions. To replay them: raftsim run FILE",
    "To replay them on live servers: raftsim run -live FILE",
)
FULL: Final = "The recording is full, so later actions are omitted."
SECRET: Final = "(secret)"  # shown instead of a value
FINAL_WAIT: Final[Step] = {"run": "1s"}  # gives the last fault time to take effect


class InteractiveSteps:
    """Runs a user's steps on a `target`.

    `head` holds the scenario keys that come before `steps`, and `now` supplies the time of each step.

    Set `acl` if the cluster has ACLs enabled. Steps don't require a token, so they must not reveal secrets. The
    operator API is then limited to variables, and values written by others are hidden.

    For `on`, see `Scenario`. `watched` is the scenario that runs on the same target, whose steps are saved too.
    """

    steps = (*STEPS, REPAIR)

    def __init__(
        self,
        target: Target,
        head: Document,
        now: Callable[[], float] = time.monotonic,
        *,
        acl: bool = False,
        on: str = "",
        watched: WatchedScenario | None = None,
    ) -> None:
        self._acl = acl
        self._head = {"name": NAME, **head}
        self._now = now
        self._lines: list[Line] = []
        self._context = RunContext(target, Report(NAME, NAME, 0), self._lines.append)
        self._context.waits_for_leader = False  # Waiting would hold up the user's next action.
        self._parser = StepParser(replace(scenario_from_head(self._head, NAME), on=on), target)
        self._has_modify_indexes = not on and target.samples is None
        self._script = watched.script if watched else RecordedSteps([ONE_LEADER])
        self._watched = watched
        self._hold_arguments: dict[str, Step] = {}  # for each hold that the user started, by name
        self.last_recorded: list[Step] = []  # the steps that reproduce the last successful one

    @property
    def script(self) -> str:
        """The steps so far as a scenario file, or "" before the first step."""
        if not self._script.action_count:
            return ""
        comment: tuple[str, ...] = (*COMMENT, FULL) if self._script.is_full else COMMENT
        head = self._head
        if self._watched is not None:
            comment, head = (*comment, *self._watched.comment), head | self._watched.head
        steps = [*self._script.steps, FINAL_WAIT]
        if any("link" in step for step in steps):  # without pings, a link between two followers may carry no messages
            head = {**head, "cluster": {**head.get("cluster", {}), "pings": True}}
        return write({**head, "steps": steps}, comment)

    @property
    def holds(self) -> dict[str, Step]:
        """See `web.cluster_control.StepRunner`."""
        holds = [
            (name, arguments, self._context.holds.get(name)) for name, arguments in list(self._hold_arguments.items())
        ]
        return {name: arguments for name, arguments, held in holds if held is not None and not held.over}

    @property
    def guaranteed_until(self) -> float:
        """The time of the first step that may have lost data on purpose, or infinity."""
        return self._context.requests.guaranteed_until

    def do(self, step: Step) -> str:
        """Run a step. See `web.cluster_control.StepRunner.do`.

        This isn't thread-safe. Nothing else may advance the target's time during the call.
        """
        return run_until_complete(self.execute(step))

    async def execute(self, step: Step) -> str:
        """Run a step like `do`, for a caller that does other work while the step is in progress."""
        if REPAIR in step:
            members = member_votes(self._context) if step[REPAIR] == "all" else {}
            return await self.repair([name for name in members if not self._context.target.is_up(name)])
        if RECOVER in step:
            return await self._recover(step[RECOVER])
        view = self._context.view()
        leader = view.leader()
        now = self._now()
        status = view.leader_status()
        leadership = 0 if status is None else status["term"]
        self._lines.clear()
        started = self._context.requests.timestamp()
        try:
            reply, recorded_steps = await self._execute(step)
        except BadScenario as invalid:
            raise Refused(invalid.summary()) from None
        except FieldError as error:
            raise Refused(str(error)) from None
        except Unmatched as error:
            raise Refused(_explain_unmatched(error, step)) from None
        except Ended as end:
            raise Refused(end.problem) from None
        except TargetError as error:
            raise Refused(str(error)) from None
        self.last_recorded = recorded_steps
        self._script.add(recorded_steps, now, leader, leadership, self._now())
        # A session has no end, and other programs can write to its cluster, so check each read's version immediately.
        may_read = self._has_modify_indexes and ("get" in step or "operator" in step)
        if may_read and (problem := outdated_read(checkable_history(self._context.requests), started)):
            return f"{reply}. Warning: {problem}"
        return reply

    async def repair(self, stopped: Iterable[str], *, has_cleared: bool = False) -> str:
        """Clear the faults and restart the `stopped` servers. One step's failure doesn't keep the rest from running."""
        repairs = fault_repairs(self._context.fault_table, self.holds)
        restarted, problems = [], []
        for step in (*repairs, *({"restart": name} for name in stopped)):
            try:
                await self.execute(step)
            except NoEffect:
                continue  # The fault has expired, or an earlier step has cleared it.
            except Refused as error:
                problems.append(str(error))
            else:
                restarted += [step["restart"]] if "restart" in step else []
        if problems:
            raise Refused("; ".join(problems))
        cleared = "cleared all faults" if repairs or has_cleared else ""
        started = f"restarted {listed(restarted)}" if restarted else ""
        return ", and ".join(filter(None, (cleared, started))) or "nothing to heal or restart"

    def notice_repair(self) -> None:
        """Record that every fault and hold was cleared elsewhere."""
        table = self._context.fault_table
        self._script.add(fault_repairs(table, self.holds), self._now(), None, 0)
        table.forget(row for row in table.rows if not isinstance(row.fault, Outage))
        self._context.holds.clear()

    async def _recover(self, survivor: object) -> str:
        target = self._context.target
        if not isinstance(survivor, str) or survivor not in target.names:
            raise Refused(f"'{RECOVER}' needs the name of the server whose log to keep")
        for step in recovery_steps(survivor, member_votes(self._context), target.is_up):
            with suppress(NoEffect):
                await self.execute(step)
        return f"{survivor} is the leader after a forced recovery"

    def notice(self, step: Step) -> None:
        """Record a step that was run elsewhere.

        A crash isn't recorded if the server has a disk fault, because the fault caused it.
        """
        is_caused_by_disk = Crash.name in step and self._context.fault_table.of(DiskFault, step[Crash.name])
        if not is_caused_by_disk:
            self._script.add([step], self._now(), None, 0)

    async def _execute(self, document: Step) -> tuple[str, list[Step]]:
        """Run a step. Returns the reply for the web UI and the scenario steps that reproduce it."""
        if "hold" in document:  # name the hold so that later steps can release it
            hold = f"m{len(self._hold_arguments) + 1}"
            self._hold_arguments[hold] = document["hold"]
            document = {**document, "as": hold}
        context = self._context
        step, field = self._parser.step(document)
        document = field.plain()  # In a file, durations need units.
        if step.verb not in STEPS:
            raise Refused(f"{step.verb!r} can't be run manually. Available steps: {', '.join(STEPS)}")
        if isinstance(step.action, Operator):
            return await self._send(document, step.action)
        setup_steps: list[Step] = []
        if isinstance(step.action, Release) and context.holds[step.action.hold].held:
            setup_steps = [{"until": {"held": step.action.hold}}]  # messages may take longer to arrive in a replay
        vacuous_before = len(context.vacuous)
        faults_before = self._fault_counts()
        await run_phases.execute(context, step)
        had_no_effect = len(context.vacuous) > vacuous_before and self._fault_counts() == faults_before
        if had_no_effect and not isinstance(step.action, Release):
            raise NoEffect(context.vacuous[-1])
        # A `crash` step with `wipe: true` runs as a wipe, and is announced as one.
        verb = step.action.verb if isinstance(step.action, InjectFault) else step.verb
        announced = next((line for line in self._lines if line.verb == verb), Line(0.0, ""))
        reply = STEPS[verb].format(announced.subject) or self._lines[-1].text
        if step.verb == "transfer":  # the API responds before the transfer is complete
            transfer, until_leader = transfer_steps(announced.servers[0])
            await run_phases.execute(context, self._parser.step(until_leader)[0])
            return reply, [transfer, until_leader]
        return reply, [*setup_steps, document]

    async def _send(self, document: Step, action: Operator) -> tuple[str, list[Step]]:
        """Run an `operator` step. Returns the same as `_execute`."""
        if self._acl and ("?" in action.target or not action.target.startswith(VARIABLES)):
            raise Refused("this request needs a token: with ACLs enabled, the web UI can only read and write variables")
        name, reply = await send_request(self._context, action)
        if not reply.status:
            raise Refused(f"no response from {name}")
        if self._acl:
            document = _without_values(document, action)
        recorded = document if reply.status < 300 else {**document, "status": reply.status}
        return _format_response(name, action, reply, secret=self._acl), [recorded]

    def _fault_counts(self) -> tuple[int, int]:
        """Return the number of reported faults and the number of active faults."""
        return len(self._context.report.faults), len(self._context.fault_table.rows)


def _explain_unmatched(error: Unmatched, step: Step) -> str:
    """Say why a step had no server to act on. The user pressed a button, and has never seen a selector."""
    if error.qualifier:
        return f"this action needs a server{error.qualifier}, and {error.selector} isn't one"
    if error.selector != "leader":
        return error.problem
    request = step.get("operator")
    keys = request if isinstance(request, dict) else step
    consequence = next((WITHOUT_LEADER[key] for key in keys if key in WITHOUT_LEADER), "this action can't finish")
    return f"there's no leader, so {consequence}"


def _without_values(document: Step, action: Operator) -> Step:
    """Return the step with its values redacted, for recording in a cluster with ACLs.

    The web UI shows the recording without requiring a token.
    """
    if not action.send:
        return document
    try:
        items = dict.fromkeys(json.loads(action.send)["Items"], SECRET)
    except ValueError, TypeError, KeyError:
        items = {}
    return {**document, "operator": {**document["operator"], "send": {"Items": items}}}


def _format_response(name: str, action: Operator, reply: Reply, *, secret: bool) -> str:
    """Format the response to an `operator` step.

    A variable is shown with its path and items, as in `read app/db (user=alice) through n1`. Any other response is
    shown as is. If `secret` is set, values that were read are redacted and locks are omitted.
    """
    if reply.status == HTTPStatus.CONFLICT:  # the body is the stored variable, not the one that was sent
        return f"{name} responded: 409 Conflict, so nothing was written"
    try:
        variable = json.loads(reply.body)
        items = variable.get("Items", {}) if secret and "Path" in variable else variable["Items"]
        if secret and action.method == "GET":
            items = dict.fromkeys(items, SECRET)
        contents = _format_variable(variable["Path"], items)
    except ValueError, TypeError, KeyError, AttributeError:
        return f"{name} responded: {response_matching.format_reply(reply)}"
    if action.method == "GET":
        return f"read {contents} through {name}"
    return f"wrote {contents} through {name}, and a majority committed it"


def _format_variable(path: str, items: dict[str, str]) -> str:
    if list(items) == ["value"]:  # the only item that the web UI's form writes
        return f"{path} = {items['value']}"
    listed_items = ", ".join(f"{key}={value}" for key, value in items.items())
    return f"{path} ({listed_items or 'no items'})"
