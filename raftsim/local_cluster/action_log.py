"""The log of actions on a cluster's nodes, such as start, stop, and kill. Each action is one line of JSON."""

import json
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Final

# These actions are named after their faults, whose classes most commands don't need to load.
CRASH: Final = "crash"
POWER_OFF: Final = "power_off"
STOP: Final = "stop"
WIPE: Final = "wipe"
PAUSE: Final = "pause"
ISOLATE: Final = "isolate"

START: Final = "start"  # includes starting after a stop or a crash
RESTART: Final = "restart"
RESUME: Final = "resume"
READDRESS: Final = "readdress"
HEAL: Final = "heal"  # applies to all servers, although the entry names only one
CLEAR: Final = "clear"  # clears every fault, and names no server
STEP: Final = "step"  # injects or repairs a fault that has parameters

MAX_BYTES: Final = 1 << 20  # size limit, which is enough for tens of thousands of actions; later actions aren't logged
_FILE: Final = "doings.jsonl"
_STORED_NAMES: Final = {CRASH: "kill"}
_LOADED_NAMES: Final = {stored: name for name, stored in _STORED_NAMES.items()}


@dataclass(frozen=True, slots=True)
class Action:
    time: float  # Unix timestamp
    what: str
    node: str
    step: Mapping[str, Any] | None = None  # the scenario step, for STEP and for an ISOLATE that survives restarts


def note(directory: Path, action: Action) -> None:
    """Append an action to the log. Errors are ignored so that the action itself doesn't fail."""
    # Earlier releases skip a line that has `step`.
    entry = {key: value for key, value in asdict(_renamed(action, _STORED_NAMES)).items() if value is not None}
    with suppress(OSError):
        if not is_full(directory):
            with (directory / _FILE).open("a", encoding="utf-8") as file:
                file.write(json.dumps(entry) + "\n")


def is_full(directory: Path) -> bool:
    """Return whether the log has reached its size limit, after which it lacks the later actions."""
    path = directory / _FILE
    return path.exists() and path.stat().st_size >= MAX_BYTES


def note_isolation(directory: Path, node: str) -> None:
    """Log an isolation. Before 0.7.0, the entry had no step, and a restart ended the isolation."""
    note(directory, Action(time.time(), ISOLATE, node, {ISOLATE: node}))


def isolated(directory: Path) -> set[str]:
    """Return the nodes that were isolated since the links were last healed."""
    nodes: set[str] = set()
    for action in read(directory):
        if action.what in (HEAL, CLEAR):
            nodes.clear()
        elif action.what == ISOLATE and action.step:
            nodes.add(action.node)
    return nodes


def read(directory: Path) -> list[Action]:
    """Return all logged actions in order, skipping incomplete lines."""
    try:
        lines = (directory / _FILE).read_text(encoding="utf-8", errors="replace").splitlines()
    except OSError:
        return []
    actions = []
    for line in lines:
        with suppress(ValueError, TypeError):
            actions.append(_renamed(Action(**json.loads(line)), _LOADED_NAMES))
    return actions


def _renamed(action: Action, names: Mapping[str, str]) -> Action:
    return replace(action, what=names.get(action.what, action.what))
