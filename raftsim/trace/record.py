"""An event in the form that a trace file stores."""

from dataclasses import dataclass
from typing import Any


@dataclass(slots=True)  # a frozen dataclass takes five times as long to create
class Record:
    """An event and its sequence number, `seq`, starting at 1. `cause` is the `seq` of an earlier event, or None."""

    time: float
    seq: int
    node: str
    kind: str
    cause: int | None
    fields: Any
