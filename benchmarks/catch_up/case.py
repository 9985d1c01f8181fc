"""Define the parameters of one catch-up measurement."""

import base64
from dataclasses import dataclass
from math import ceil
from random import Random

from raftsim.server.status_types import CompactionPolicy

SNAPSHOT = "snapshot"
LOG = "log"
NEVER = 1 << 30  # a snapshot threshold that no case reaches, in entries or bytes
_SETUP_ENTRIES = 64  # more than any system writes while its cluster forms


@dataclass(frozen=True, slots=True)
class Case:
    system: str
    method: str  # SNAPSHOT or LOG
    mbit: int
    round_trip_ms: int
    link_s: float  # the follower misses enough data to occupy the link for this long
    value_bytes: int
    timeout_s: float

    def __str__(self) -> str:
        return f"{self.system} by {self.method}, {self.mbit} Mbit/s, {self.round_trip_ms} ms"

    @property
    def bytes_per_s(self) -> float:
        return self.mbit * 1e6 / 8

    @property
    def delay_s(self) -> float:
        """The one-way delay."""
        return self.round_trip_ms / 2000

    @property
    def writes(self) -> int:
        return ceil(self.link_s * self.bytes_per_s / self.value_bytes)

    @property
    def missing_bytes(self) -> int:
        return self.writes * self.value_bytes

    @property
    def minimum_s(self) -> float:
        return self.missing_bytes / self.bytes_per_s

    @property
    def snapshot_threshold(self) -> int:
        """The log length that triggers a snapshot, chosen so that the only snapshot contains every missing value."""
        return self.writes + _SETUP_ENTRIES if self.method == SNAPSHOT else NEVER

    def value(self, number: int) -> str:
        """Return a random value. It's Base64 because a variable can only hold text."""
        return base64.b64encode(Random(number).randbytes(self.value_bytes)).decode()[: self.value_bytes]


def compaction_policy(threshold_entries: int) -> CompactionPolicy:
    """Return the settings that make raftsim discard its log at this length, and no earlier."""
    return {
        "snapshot_threshold_entries": threshold_entries,
        "snapshot_threshold_bytes": NEVER,
        "trailing_entries": 1,
        "trailing_bytes": NEVER,
    }
