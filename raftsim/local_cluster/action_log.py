"""The log of actions on a cluster's nodes, such as start, stop, and kill. Each action is one line of JSON."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

START: Final = "start"  # also after a stop or a crash
STOP: Final = "stop"
KILL: Final = "kill"
RESTART: Final = "restart"
PAUSE: Final = "pause"
RESUME: Final = "resume"
WIPE: Final = "wipe"
READDRESS: Final = "readdress"
ISOLATE: Final = "isolate"
HEAL: Final = "heal"  # heals all servers, though the line names one of them

MAX_BYTES: Final = 1 << 20  # some ten thousand actions; later ones are not logged
_FILE: Final = "doings.jsonl"


@dataclass(frozen=True, slots=True)
class Action:
    time: float  # seconds since 1970
    what: str
    node: str


def note(directory: Path, doing: Action) -> None:
    """Append a line. An error is ignored, so that the action itself does not fail."""
    path = directory / _FILE
    with suppress(OSError):
        if not path.exists() or path.stat().st_size < MAX_BYTES:
            with path.open("a", encoding="utf-8") as file:
                file.write(json.dumps(asdict(doing)) + "\n")


def read(directory: Path) -> list[Action]:
    """All actions, in order. Incomplete lines are skipped."""
    try:
        lines = (directory / _FILE).read_text(encoding="utf-8").splitlines()
    except OSError:
        return []
    actions = []
    for line in lines:
        with suppress(ValueError, TypeError):
            actions.append(Action(**json.loads(line)))
    return actions
