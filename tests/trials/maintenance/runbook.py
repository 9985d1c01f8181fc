"""Carry out a plan by following its runbook, and record the state after each of the runbook's steps."""

import random
import re
import time
from dataclasses import asdict

from tests.trials.cluster import Json, Server
from tests.trials.maintenance.executor import StepFailed, next_address
from tests.trials.maintenance.monitor import EFFECT_SECONDS, Monitor
from tests.trials.maintenance.operations import Operations
from tests.trials.maintenance.state import State, unmet_expectations
from tests.trials.waiting import SetupError, poll

_RETRY_SECONDS = 10  # `plan` assumes that an operator repeats a rejected command for this long.
_EXIT_SECONDS = 20
_OUTPUT_CHARACTERS = 600


def runbook_of(report: Json) -> list[Json]:
    """Return the runbook's steps, or an empty list unless they're for the plan as written and can all be automated."""
    steps = report.get("runbook_steps") or []
    is_for_another_order = report.get("runbook_for") != "plan"
    return [] if is_for_another_order or any(step["action"] == "manual" for step in steps) else steps


class RunbookFollower:
    """`indexes` maps the model's names to real servers, and gains the servers that the runbook adds."""

    def __init__(self, operations: Operations, monitor: Monitor, indexes: dict[str, int], rng: random.Random) -> None:
        self.indexes = indexes
        self.effects: list[Json] = []  # The runbook's steps so far. `state` is None if writes stopped.
        self._operations = operations
        self._cluster = operations.cluster
        self._monitor = monitor
        self._rng = rng
        self._state = monitor.state()

    def passes_initial_checks(self, steps: list[Json]) -> bool:
        """Return whether the checks before the plan's first step hold. If they don't, an operator doesn't start."""
        for step in steps:
            if step["step"] == 0 and step["action"] == "verify" and self._unmet(step, self._state):
                self.effects.append(step | {"state": asdict(self._state)})
                return False
        return True

    def run(self, steps: list[Json]) -> None:
        """Follow the runbook until a check fails. Raises StepFailed, Outage."""
        for step in steps:
            self._follow(step)

    def _follow(self, step: Json) -> None:
        effect = step | {"state": None}
        self.effects.append(effect)
        self._monitor.begin(f"step {step['step']}: {step['action']} {step.get('subject') or step['server']}".strip())
        try:
            self._act(step, effect)
        except SetupError as error:
            effect |= {"exit_code": 1, "output": str(error)}

        # A server that has just started may be needed for quorum, and so may the next one to start.
        if step["expect"] or step["action"] in ("stop", "kill", "command"):
            patience = EFFECT_SECONDS if not self._has_failed_command(step["step"]) else _RETRY_SECONDS
            self._state = self._monitor.wait_until(lambda state: not self._unmet(step, state), patience)
        effect["state"] = asdict(self._state)
        if problems := self._unmet(step, self._state):
            raise StepFailed(", ".join(problems))
        if step["action"] == "verify" and step["command"]:
            effect |= self._run_command(step, retry=self._state.replicating == sorted(self._state.members))

    def _has_failed_command(self, number: int) -> bool:
        steps = [effect for effect in self.effects if effect["step"] == number and effect["action"] != "verify"]
        return any(effect.get("exit_code") for effect in steps)

    def _unmet(self, step: Json, state: State) -> list[str]:
        return unmet_expectations(step["expect"] or {}, state, self.indexes, self._cluster.spec.product)

    def _act(self, step: Json, effect: Json) -> None:
        match step["action"]:
            case "wait":
                time.sleep(step["seconds"])
            case "command":
                effect |= self._run_command(step, retry=True)
            case "provision":
                self._provision(self._server(step["server"]), step)
                if step["command"]:
                    effect |= self._run_command(step, retry=True)
            case "verify":
                pass
            case _:
                self._act_on_process(step, self._server(step["server"]))

    def _act_on_process(self, step: Json, server: Server) -> None:
        match step["action"]:
            case "stop" if step.get("leaves") and server.running:
                self._operations.leave(server)
            case "stop":
                self._cluster.stop(server)
            case "kill":
                self._cluster.kill(server)
            case "wipe":
                self._wait_for_exit(server)
                if self._cluster.data_directory(server).exists():
                    self._cluster.wipe(server)
            case "start":
                if poll(lambda: not server.running, _EXIT_SECONDS):
                    self._cluster.start(server)
            case "readdress":
                self._wait_for_exit(server)
                self._cluster.move(server, next_address(server))
                self._cluster.start(server)
            case "unseal":
                self._cluster.unseal(server)
            case unknown:
                raise SetupError(f"unknown action {unknown!r}")

    def _provision(self, server: Server, step: Json) -> None:
        self._wait_for_exit(server)
        server.name = step["server"]
        server.joining = True
        server.awaits_join_command = bool(step["command"])
        self._cluster.start(server)

    def _wait_for_exit(self, server: Server) -> None:
        if not poll(lambda: not server.running, _EXIT_SECONDS):
            raise SetupError(f"{server.name} is still running")

    def _server(self, name: str) -> Server:
        if name not in self.indexes:
            self.indexes[name] = self._cluster.new_server(name).index
        return self._cluster.servers[self.indexes[name]]

    def _run_command(self, step: Json, *, retry: bool) -> Json:
        command = self._fill_placeholders(step)
        deadline = time.monotonic() + _RETRY_SECONDS * retry
        attempts = 0
        while True:
            attempts += 1
            result = self._cluster.run(command, self._target(step))
            if result.returncode == 0 or time.monotonic() > deadline:
                output = (result.stdout + result.stderr)[-_OUTPUT_CHARACTERS:]
                return {"exit_code": result.returncode, "attempts": attempts, "output": output}
            time.sleep(2)

    def _target(self, step: Json) -> Server:
        if step["server"]:
            return self._server(step["server"])
        voters = [self._cluster.servers[index] for index in self._state.replicating_voters]
        return self._rng.choice([server for server in voters if server.running] or voters)

    def _fill_placeholders(self, step: Json) -> str:
        """Fill in the addresses that only the operator knows."""
        cluster = self._cluster
        command = step["command"].replace("LEADER_ADDRESS", cluster.api_url(cluster.servers[self._state.leader]))
        if re.search(r"=URL\b", command):
            subject = self._server(step["subject"])
            ip = next_address(subject) if "member update" in command else subject.ip
            command = re.sub(r"=URL\b", f"={cluster.scheme}://{ip}:{cluster.raft_port}", command)
        return command
