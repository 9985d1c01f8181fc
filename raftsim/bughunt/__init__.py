"""Finds bugs with many simulated runs, and reduces failures to small scenarios.

- `swarm/`: random runs with random faults
- `sweep/`: runs many seeds of the swarm or of a scenario, on all cores
- `shrink/`: turns a failing run into a small scenario
- `mutants/`: known Raft bugs, injected into a copy of the package to prove that the checkers find them
- `explore/`: a model checker for very small clusters
- `single_run/`: runs one swarm plan, and collects the report of a plan or a scenario
- `compare_builds.py`: checks that the compiled build produces the same runs as pure Python
"""
