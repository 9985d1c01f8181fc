"""Follow the repairs that `raftsim explain` prints on real servers, one cluster at a time, and update passed.json.

Exits with 1 if a repair fails or a cluster can't be built.
"""

import argparse
import json
import re
import sys
from pathlib import Path

from benchmarks.isolation import isolate
from tests.trials.isolation import RECORD_FILE, missing_requirement, run_isolated
from tests.trials.repairs.cases import CASES
from tests.trials.repairs.results import save_result
from tests.trials.waiting import SetupError


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.trials.repairs", description=__doc__)
    parser.add_argument("pattern", nargs="?", default="", help="run only the matching cases, such as 'etcd quota'")
    parser.add_argument("--out", type=Path, required=True, metavar="DIR", help="keeps records and logs")
    options = parser.parse_args()
    indexes = [index for index, case in enumerate(CASES) if re.search(options.pattern, case.name)]
    if not indexes:
        parser.error(f"no case matches {options.pattern!r}")
    if problem := missing_requirement({CASES[index].product for index in indexes}):
        parser.error(problem)

    failures = 0
    for index in indexes:
        failure = _run_case(index, options.out / f"repairs-{index}")
        failures += bool(failure)
        print(f"{CASES[index].name}: {failure or 'ok'}", flush=True)  # noqa: T201
    return 1 if failures else 0


def _run_case(index: int, output: Path) -> str:
    """Return why the case failed, or "" if it passed."""
    output.mkdir(parents=True, exist_ok=True)
    try:
        run_isolated("repairs", index, None, output)
    except SetupError as error:
        return f"NOT BUILT: {error}"
    record = json.loads((output / RECORD_FILE).read_text())
    save_result(CASES[index].name, record)
    return f"FAILED: {record['failure']}" if "failure" in record else ""


if __name__ == "__main__":
    isolate()
    sys.exit(main())
