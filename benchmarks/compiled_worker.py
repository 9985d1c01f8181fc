"""Run the compiled build for `compiled_form.py`. Each input line has a run's arguments, and gets its measurements."""

import json
import sys

from raftsim.cli.compiled_form import builds_directory
from raftsim.compiled.import_hook import use_compiled


def main() -> None:
    assert use_compiled(builds_directory())
    from benchmarks.simulation import LOAD, Run, measure

    for line in sys.stdin:
        fields = json.loads(line)
        sys.stdout.write(json.dumps(measure(Run(load=LOAD, **fields))) + "\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
