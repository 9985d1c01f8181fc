"""Run the next step of a cluster's verdict, for the web UI's highlighted button."""

import json
import threading
from collections.abc import Generator, Mapping
from concurrent.futures import Future
from hashlib import sha256
from itertools import takewhile
from typing import Any, Final

from raftsim.base.errors import NoEffect, Refused
from raftsim.web.cluster_control import LatestVerdict, LocalRepairs, StepRunner

_RETRY: Final = {"retry": "30s"}  # A membership change may have to wait for a leader, or for a server to catch up.
_NOT_STEPS: Final = ("command", "start_and_wait", "await_leader")  # the actions that no scenario step expresses


def question_key(question: Mapping[str, Any]) -> str:
    """Return the key that confirms exactly this question."""
    return sha256(json.dumps(question).encode()).hexdigest()


class NextSteps:
    """Runs one step at a time, because the verdict lags, and may still offer a step that another tab has started."""

    def __init__(self, runner: StepRunner, verdict: LatestVerdict, repairs: LocalRepairs | None) -> None:
        self._runner = runner
        self._verdict = verdict
        self._repairs = repairs
        self._running = threading.Lock()
        self._finished = 0  # part of each key, so that a confirmation expires once any step has run

    def run(self, request: dict[str, Any]) -> Generator[Future[Any], None, dict[str, Any]]:
        """Handle `{"label": ..., "confirmed": [KEY, ...]}`, yielding each future that it waits for.

        The result has a `question` if the step may lose data and the user hasn't confirmed that yet.
        """
        confirmed = request.get("confirmed", [])
        if not isinstance(confirmed, list):
            raise Refused("'confirmed' must be a list of keys")
        verdict = self._verdict()
        offered = [step, *step.get("choices", ())] if (step := verdict and verdict["next"]) else []
        planned = next((one for one in offered if one["actions"] and one["label"] == request.get("label")), None)
        if planned is None:
            raise Refused("the cluster has changed since this step was suggested, so it didn't run")
        if not self._running.acquire(blocking=False):
            raise Refused("another repair is still running, so this step didn't run")
        result: dict[str, Any] = {}
        try:
            result = yield from self._run(planned, confirmed)
            return result
        finally:
            if "question" not in result:
                self._finished += 1
            self._running.release()

    def _run(self, planned: Mapping[str, Any], confirmed: list[str]) -> Generator[Future[Any], None, dict[str, Any]]:
        actions, repairs = planned["actions"], self._repairs
        if repairs is not None:  # A recovery asks its own questions, so it's always a step of its own.
            if actions[0]["kind"] == "recover":
                yield (recovery := repairs.recover(confirmed))
                return recovery.result()
            actions = list(takewhile(lambda action: action["kind"] != "recover", actions))
        key = question_key({**planned, "after": self._finished})
        if planned["confirm"] and key not in confirmed:
            question = {"warning": "This step may lose data", "consequences": [planned["text"], planned["confirm"]]}
            return {"question": {**question, "prompt": f"{planned['label']}?", "key": key}}
        if repairs is not None and any(action["kind"] in _NOT_STEPS for action in actions):
            yield (repair := repairs.run(actions))
            return {"told": repair.result()}
        descriptions: list[str] = []
        for step in [_step(one["kind"], one["server"]) for one in actions if one["kind"] != "await_leader"]:
            yield (outcome := self._runner.do(step, follows=bool(descriptions)))
            if not isinstance(outcome.exception(), NoEffect):
                descriptions.append(outcome.result())
        return {"told": ", ".join(descriptions) or "this step was already done"}


def _step(kind: str, server: str) -> dict[str, Any]:
    match kind:
        case "clear_faults":
            return {"repair": "faults"}
        case "start":
            return {"restart": server}
        case "resume" | "stop" | "wipe" | "recover":
            return {kind: server}
        case "join":
            return {"change": {server: "non-voter"}, **_RETRY}
        case "promote" | "remove":
            return {kind: server, **_RETRY}
    raise Refused("this step needs a terminal. For its commands, run 'raftsim why'")
