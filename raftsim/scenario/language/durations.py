"""Parse a scenario's durations, which use the same syntax as flags and configuration files."""

import re
from typing import Final

from raftsim.http.go_values import DURATION_PATTERN, parse_duration

SECONDS: Final = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0}
_DECIMAL: Final = r"(\d+(?:\.\d+)?)"
_SINGLE_UNIT: Final = re.compile(f"{_DECIMAL}({'|'.join(SECONDS)})")
ELECTION_TIMEOUTS: Final = re.compile(f"{_DECIMAL}x")  # a multiple of the minimum election timeout
BARE_SECONDS: Final = re.compile(_DECIMAL)
PATTERNS: Final = (rf"\+?{DURATION_PATTERN}", ELECTION_TIMEOUTS.pattern, BARE_SECONDS.pattern)  # for the JSON Schema


def parse_seconds(text: str) -> float | None:
    """Parse a duration such as `150ms` or `1m30s` into seconds, or return None if it's invalid."""
    if match := _SINGLE_UNIT.fullmatch(text):
        # Rounding to nanoseconds can change a float's last bit, and recorded runs only replay with the exact value.
        return float(match[1]) * SECONDS[match[2]]
    nanoseconds = parse_duration(text)
    return None if nanoseconds is None else nanoseconds / 1e9
