"""Parse the `clock` section, which makes clocks drift from the start of a run."""

import re
from typing import Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.yaml_fields import Field
from raftsim.scenario.model.scenario_model import ClockDrift

CLOCK_KEYS: Final = {"drift": schemas.AMOUNT, "max_error": schemas.DURATION}
DRIFT: Final = re.compile(r"([+-]?\d{1,6}(?:\.\d{1,6})?)(ppm|%|)")
DRIFT_UNITS: Final = {"ppm": 1e-6, "%": 1e-2, "": 1.0}
MAX_DRIFT: Final = 0.9


def clocks(field: Field, names: Names) -> tuple[ClockDrift, ...]:
    """Parse per-server clock settings, such as `{n3: {drift: 100ppm, max_error: 50ms}}`."""
    drifts = []
    for server, value in field.pairs("'clock'", "{n3: {drift: 100ppm}}"):
        names.require_known(server, server.word)
        block = value.block("a clock", CLOCK_KEYS)
        drift = block.require("drift", read_drift, 0.0)
        drifts.append(ClockDrift(server.word, drift, block.get("max_error", Field.duration_s, None)))
    return tuple(drifts)


def read_drift(field: Field) -> float:
    """Parse a clock's rate error, written as `100ppm`, `-1%`, or a fraction."""
    match = DRIFT.fullmatch(field.word)
    drift = float(match[1]) * DRIFT_UNITS[match[2]] if match else 1.0
    if abs(drift) > MAX_DRIFT:
        raise field.problem(f"expected a drift such as 100ppm or -1% (maximum {MAX_DRIFT:.0%}), got {field.show()}")
    return drift
