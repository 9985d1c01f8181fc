"""The log of actions on a cluster's nodes, such as start, stop, and kill. Each action is one line of JSON."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

START: Final = "start"  # includes starting after a stop or a crash
STOP: Final = "stop"
KILL: Final = "kill"
RESTART: Final = "restart"
PAUSE: Final = "pause"
RESUME: Final = "resume"
WIPE: Final = "wipe"
READDRESS: Final = "readdress"
ISOLATE: Final = "isolate"
HEAL: Final = "heal"  # applies to all servers, although the entry names only one

MAX_BYTES: Final = 1 << 20  # size limit, which is enough for tens of thousands of actions; later actions aren't logged
_FILE: Final = "doings.jsonl"


@dataclass(frozen=True, slots=True)
class Action:
    time: float  # Unix timestamp
    what: str
    node: str


def note(directory: Path, action: Action) -> None:
    """Append an action to the log. Errors are ignored so that the action itself doesn't fail."""
    path = directory / _FILE
    with suppress(OSError):
        if not path.exists() or path.stat().st_size < MAX_BYTES:
            with path.open("a", encoding="utf-8") as file:
                file.write(json.dumps(asdict(action)) + "\n")


def read(directory: Path) -> list[Action]:
    """Return all logged actions in order, skipping incomplete lines."""
    try:
        lines = (directory / _FILE).read_text(encoding="utf-8").splitlines()
    except OSError:
        return []
    actions = []
    for line in lines:
        with suppress(ValueError, TypeError):
            actions.append(Action(**json.loads(line)))
    return actions
