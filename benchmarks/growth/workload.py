"""Define a workload, which takes a size and yields operations indefinitely.

Only the operations are timed. Whatever a workload does between them, such as starting a cluster, is excluded. An
operation must raise an exception if it didn't do its job, so that a failure can't look like a low cost.
"""

from collections.abc import Callable, Generator
from functools import partial

from raftsim.cli.main import main

Operation = Callable[[], object]
Operations = Generator[Operation]
Workload = Callable[[int], Operations]


def run_command(*args: str) -> None:
    """Run a raftsim command in this process, so that its cost doesn't include startup."""
    exit_code = main(args)
    assert exit_code == 0, f"raftsim {' '.join(args)} exited with code {exit_code}"


def repeat_command(*args: str) -> Operations:
    while True:
        yield partial(run_command, *args)
