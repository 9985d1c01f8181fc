"""The `exec` step, which runs a user's command against live servers."""

import shlex
from dataclasses import dataclass
from math import inf
from typing import Final

from raftsim.base.command_result import CommandResult, redacted
from raftsim.base.quoting import escaped, one_line
from raftsim.scenario.model.conditions import expected_number
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import CommandTarget, RunningCommand, TargetError
from raftsim.scenario.steps.response_matching import expand_references
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID
from raftsim.server.faults.message_match import Comparison

NEEDS_LIVE: Final = "runs a command, which requires live servers"
MAX_OUTPUT_LINES: Final = 20
_SHELL: Final = ("/bin/sh", "-e", "-c")  # Without -e, only the last line of a script could fail the step.


@dataclass(frozen=True, slots=True)
class Exec:
    command: str | tuple[str, ...]  # a line for the shell, or a program and its arguments
    exit_code: Comparison
    via: Selector | None
    wait: bool
    within_s: float
    name: str | None  # for the `exited` condition

    async def execute(self, context: RunContext) -> None:
        target = context.target
        if not isinstance(target, CommandTarget):
            raise TargetError(f"the 'exec' step {NEEDS_LIVE}")
        environment = target.commands.environment(None if self.via is None else context.find(self.via)[0])
        text = self.command.strip() if isinstance(self.command, str) else shlex.join(self.command)
        label = f"exec {one_line(redacted(text, environment))}"
        context.requests.add_command()
        process = target.commands.start(self._arguments(context), environment, self.within_s * target.slack)
        running = _RunningCommand(self, label, process, context.report.line)
        context.commands.append(running)
        context.server_groups.history.running_commands[self.name] += 1
        context.say(label if self.wait else f"{label}, in the background", verb="exec")
        if self.wait:
            await context.spend(lambda _: running not in context.commands, inf)

    def _arguments(self, context: RunContext) -> list[str]:
        if isinstance(self.command, str):
            return [*_SHELL, expand_references(self.command, context, shlex.quote)]
        return [expand_references(argument, context) for argument in self.command]


@dataclass(frozen=True, slots=True, eq=False)
class _RunningCommand:
    step: Exec
    label: str
    process: RunningCommand
    line: int

    def pump(self, context: RunContext) -> None:
        """Check the command's result, if it has exited. Raises Ended."""
        result = self.process.result()
        if result is None:
            return
        context.commands.remove(self)
        context.server_groups.history.running_commands[self.step.name] -= 1
        context.target.discard_statuses()
        if result.exit_code is not None and self.step.exit_code.holds(result.exit_code):
            context.report.expectations += 1
            context.say(f"{self.label}  exited with code {result.exit_code}")
            return
        context.report.line = self.line
        lines = [escaped(line.expandtabs()) for line in result.output.rstrip().splitlines()[-MAX_OUTPUT_LINES:]]
        for line in lines:
            context.say(f"| {line}")
        failure = self._failure(context, result, f". Last output: {one_line(lines[-1])}" if lines else "")
        if len(lines) > 1:  # A Python program usually doesn't print the run's output.
            failure.add_note("\n".join(f"| {line}" for line in lines))
        failure.is_from_background = not self.step.wait
        raise failure

    def _failure(self, context: RunContext, result: CommandResult, last_output: str) -> Ended:
        if result.error:
            return Ended(INVALID, f"{self.label} couldn't run: {result.error}")
        if result.exit_code is None:
            limit = context.limit(self.step.within_s)
            return context.timed_out(f"{self.label} timed out after {limit}{last_output}", self.step.within_s)
        expected = expected_number(self.step.exit_code)
        return context.violated(f"{self.label}: the exit code is {result.exit_code}, expected {expected}{last_output}")
