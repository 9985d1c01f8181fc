"""Check that costs grow no faster than the work: python -m benchmarks.growth -help

- `cases.py`: each operation, its two sizes, and the growth that its job needs
- `command.py`: measures the cases, prints the table, and sets the exit code
- `measurement.py`: runs a case's two sizes in alternating time slices
- `worker.py`: the process that repeats an operation at one size
- `workload.py`: what a workload is
- `agent_workloads.py`, `scenario_workloads.py`, and `search_workloads.py`: the workloads

A workload also runs against earlier checkouts, so it may only use interfaces that the last release has.

The two sizes run in separate processes. Times include child processes, and exclude imports and setup. Memory is the
rise in the main process's peak resident size from the warm-up to the end of the first operation, or to the final checks
in the `records` case. Its ratio treats anything under 2 MiB as 2 MiB.

A limit is what the job needs, plus 20% for noise in CPU time or 50% in memory. The `records` case may take twice as
long, because the simulator must sometimes check the whole state. If a case exceeds a limit, it's measured twice more.
If the median also exceeds the limit, the command exits with code 1. A known miss fails only if its ratio exceeds 20.
"""
