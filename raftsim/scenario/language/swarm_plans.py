"""Tell a swarm plan from a scenario, without loading the swarm."""

import re
from pathlib import Path
from typing import Final

from raftsim.base.text_files import decode_text, normalize_newlines
from raftsim.scenario.language.problems import BadScenario, Problem

MAX_PLAN_BYTES: Final = 8 << 20  # twice the largest plan that the longest storm can have
_PLAN_SCHEMA = re.compile(r"""^schema: *["']?raftsim\.swarm-plan/""", re.MULTILINE)


def is_swarm_plan(text: str) -> bool:
    """Return whether `text` is a plan for the swarm (bughunt/plans/plan_file.py) instead of a scenario."""
    return _PLAN_SCHEMA.search(text) is not None


def read_plan_text(file: str) -> str | None:
    """Return None unless `file` is a readable plan file. Raises BadScenario if the plan is too large."""
    try:
        if not Path(file).is_file():  # Reading a pipe would leave nothing for the scenario parser.
            return None
        with open(file, "rb") as stream:
            data = stream.read(MAX_PLAN_BYTES + 1)
        text = normalize_newlines(decode_text(data))
    except OSError, UnicodeDecodeError:
        return None
    if not is_swarm_plan(text):
        return None
    if len(data) > MAX_PLAN_BYTES:
        raise BadScenario(file, [Problem(1, 1, f"the plan is larger than {MAX_PLAN_BYTES >> 20} MiB")])
    return text
