"""The repair trials that have passed. The manual's list of tested repairs is generated from them."""

import hashlib
import json
import re
from collections.abc import Iterable
from pathlib import Path

from raftsim.ops.why.findings import Step
from tests.trials.cluster import Json

PASSED = Path(__file__).with_name("passed.json")
_CODE_OR_PATH = re.compile(r"`[^`]*`|\w+/[\w/.]*\w")


def fingerprint(steps: Iterable[Step]) -> str:
    """Return a hash of the steps' commands and paths. Changing those invalidates a result, but rewording doesn't."""
    essentials = [(step.command, step.destructive, _CODE_OR_PATH.findall(step.description)) for step in steps]
    return hashlib.sha256(json.dumps(essentials).encode()).hexdigest()[:12]


def load_results() -> dict[str, Json]:
    """Return the product version, the fingerprint, and the numbers of the steps that ran, by the case's name."""
    return json.loads(PASSED.read_text())


def save_result(name: str, record: Json) -> None:
    """Add a case that passed, or remove one that failed."""
    results = load_results()
    results.pop(name, None)
    if "failure" not in record:
        results[name] = {key: record[key] for key in ("version", "fingerprint", "steps")}
    rows = [f" {json.dumps(case)}: {json.dumps(result)}" for case, result in sorted(results.items())]
    PASSED.write_text("{\n" + ",\n".join(rows) + "\n}\n")
