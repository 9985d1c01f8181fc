"""Check that costs grow no faster than the work: python -m benchmarks.growth -help

- `cases.py`: each operation, its two sizes, and the growth that its job needs
- `command.py`: measures the cases, prints the table, and sets the exit code
- `measurement.py`: runs a case's two sizes in alternating time slices
- `worker.py`: the process that repeats an operation at one size
- `workload.py`: what a workload is
- `agent_workloads.py`, `scenario_workloads.py`, and `search_workloads.py`: the workloads

A workload also runs against earlier checkouts, so it may only use interfaces that the last release has.
"""
