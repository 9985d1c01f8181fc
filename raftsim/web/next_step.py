"""Run the next step of a cluster's verdict, for the web UI's highlighted button."""

import json
from collections.abc import Generator, Mapping
from concurrent.futures import Future
from hashlib import sha256
from typing import Any, Final

from raftsim.base.errors import NoEffect, Refused
from raftsim.web.cluster_control import Recover, StepRunner

_RETRY: Final = {"retry": "30s"}  # A membership change may have to wait for a leader, or for a server to catch up.


def question_key(question: Mapping[str, Any]) -> str:
    """Return the key that confirms exactly this question."""
    return sha256(json.dumps(question).encode()).hexdigest()


def run_next_step(
    runner: StepRunner, verdict: Mapping[str, Any] | None, recover: Recover | None, request: dict[str, Any]
) -> Generator[Future[Any], None, dict[str, Any]]:
    """Handle `{"label": ..., "confirmed": [KEY, ...]}`, yielding each future that it waits for.

    The result has a `question` if the step may lose data and the user hasn't confirmed that yet.
    """
    confirmed = request.get("confirmed", [])
    if not isinstance(confirmed, list):
        raise Refused("'confirmed' must be a list of keys")
    planned = verdict and verdict["next"]
    if not planned or planned["label"] != request.get("label"):
        raise Refused("the cluster has changed since this step was suggested, so it didn't run")
    actions = [action for action in planned["actions"] if action["kind"] != "await_leader"]
    steps = [_step(action["kind"], action["server"]) for action in actions]
    asks_by_itself = recover is not None and all("recover" in step for step in steps)
    key = question_key(planned)
    if planned["confirm"] and not asks_by_itself and key not in confirmed:
        question = {"warning": "This step may lose data", "consequences": [planned["confirm"]]}
        return {"question": {**question, "prompt": f"{planned['label']}?", "key": key}}
    descriptions: list[str] = []
    for step in steps:
        if recover is not None and "recover" in step:
            yield (recovery := recover(confirmed))
            if "question" in recovery.result():
                return recovery.result()
            descriptions.append(recovery.result()["told"])
            continue
        yield (outcome := runner.do(step, follows=bool(descriptions)))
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
