"""Carries out runbook steps on the local servers, the way an operator would."""

import time
from collections.abc import Callable, Sequence
from typing import Final

from raftsim.ops.plan.live.compare import unmet
from raftsim.ops.plan.live.local_model import LEADER_URL, PLACEHOLDER
from raftsim.ops.plan.live.results import CommandRun, Difference
from raftsim.ops.plan.live.servers import Servers
from raftsim.ops.plan.live.shell import CommandResult, run_line
from raftsim.ops.plan.runbook import RunbookStep

RETRY_S: Final = 10.0  # an operator repeats a rejected command for this long
_RETRY_DELAY_S: Final = 1.0


class Operator:
    """Carries out one step of the plan, and records its commands and failures.

    A stated effect must appear within `within_s`. `rejoins` says whether a server that moves is given the address of
    another one. Methods raise ClusterError if a local server doesn't start.
    """

    def __init__(self, servers: Servers, within_s: float, show: Callable[[str], None], *, rejoins: bool) -> None:
        self.commands: list[CommandRun] = []
        self.failures: list[Difference] = []
        self._servers = servers
        self._within_s = within_s
        self._show = show
        self._rejoins = rejoins

    @property
    def has_failed(self) -> bool:
        return any(failure.is_worse for failure in self.failures)

    def execute(self, printed: Sequence[RunbookStep], local: Sequence[RunbookStep]) -> None:
        """Carry out the `local` version of the `printed` steps, up to the first one that doesn't have its effect."""
        for step in local:
            if step.action == "readdress":  # An earlier command may need the new address.
                self._servers.prepare_move(step.subject)
        for index, (printed_step, step) in enumerate(zip(printed, local, strict=True)):
            self._show(printed_step.description or step.action)
            if step.action == "verify":
                self._verify(printed_step, step)
            else:
                self._act(printed_step, step, later_steps=local[index + 1 :])
            if self.has_failed:
                return

    def _act(self, printed: RunbookStep, step: RunbookStep, later_steps: Sequence[RunbookStep]) -> None:
        servers = self._servers
        match step.action:
            case "command":
                self._command(printed, step, later_steps)
            case "stop":
                servers.stop(step.server, leaves=step.leaves)
            case "kill":
                servers.kill(step.server)
            case "power_off":
                servers.power_off(step.server)
            case "wipe":
                servers.wipe(step.server)
            case "start":
                servers.start(step.server)
            case "unseal":  # The command prompts for the key on a terminal, so this uses the API.
                servers.unseal(step.server)
            case "readdress":
                servers.move(step.server, joins=self._rejoins)
            case "wait":
                time.sleep(step.seconds)
            case "provision":
                self._provision(printed, step)

    def _provision(self, printed: RunbookStep, step: RunbookStep) -> None:
        servers, name = self._servers, step.server
        if servers.programs.product.adds_before_start:
            # Otherwise, the product's adapter would add the server and hide that the runbook didn't.
            seen = servers.await_observation(lambda seen: name in seen.members or not seen.leader, RETRY_S)
            if seen.leader and name not in seen.members:
                self.failures.append(Difference(step.step, "effect", f"{name} is added", f"{name} isn't a member"))
                return
        servers.provision(name, joins=not step.command)
        if step.command:
            self._command(printed, step, later_steps=())

    def _command(self, printed: RunbookStep, step: RunbookStep, later_steps: Sequence[RunbookStep]) -> None:
        deadline = time.monotonic() + RETRY_S
        while (result := self._run(printed, step)).exit_code != 0:
            is_needed = not self._has_effect(later_steps)
            if not is_needed or time.monotonic() > deadline:
                measured = result.problem if is_needed else f"{result.problem} (its effect already holds)"
                self.failures.append(Difference(step.step, "command", printed.command, measured, is_worse=is_needed))
                return
            time.sleep(_RETRY_DELAY_S)

    def _has_effect(self, later_steps: Sequence[RunbookStep]) -> bool:
        """Return whether the membership is already what the step's checks require, as it is if autopilot was faster."""
        checks = [step.expect for step in later_steps if step.expect]
        changes_members = any(check.keys() & {"absent", "voters"} for check in checks)
        seen = self._servers.observe()
        return changes_members and not any(unmet(check, seen) for check in checks)

    def _verify(self, printed: RunbookStep, step: RunbookStep) -> None:
        expect = step.expect or {}
        seen = self._servers.await_observation(lambda seen: not unmet(expect, seen), self._within_s)
        if problems := unmet(expect, seen):
            measured = f"after {self._within_s:g} s, {' and '.join(problems)}"
            self.failures.append(Difference(step.step, "effect", printed.description, measured))
        elif step.command:
            result = self._run(printed, step)
            # Status commands also exit with an error to report that a server is down.
            if result.exit_code != 0 and not result.output.strip():
                self.failures.append(Difference(step.step, "command", printed.command, result.problem, is_worse=False))

    def _run(self, printed: RunbookStep, step: RunbookStep) -> CommandResult:
        servers = self._servers
        seen = servers.observe()
        target = step.server or min(seen.voters_up or servers.running() or seen.voters)
        leader_url = servers.api_url(seen.leader or target)
        peer_url = servers.peer_url(step.subject or target)
        line = PLACEHOLDER.sub(lambda word: leader_url if word[0] == LEADER_URL else peer_url, step.command)
        result = run_line(line, servers.programs, servers.cli_variables(target), servers.home)
        self.commands.append(CommandRun(printed.command, line, result.exit_code))
        return result
