"""Run the compiled build for `compiled_form.py`. Each input line names a function and a run, and gets its result."""

import json
import sys

from raftsim.cli.compiled_form import builds_directory
from raftsim.compiled.import_hook import use_compiled


def main() -> None:
    assert use_compiled(builds_directory())
    from benchmarks import simulation

    for line in sys.stdin:
        function, fields = json.loads(line)
        sys.stdout.write(json.dumps(getattr(simulation, function)(simulation.Run(**fields))) + "\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
