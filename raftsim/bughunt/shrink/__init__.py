"""Shrinks a failing run to the smallest scenario or plan it can find that still fails the same check.

- `shrink_subject.py`: the entry point, for a scenario or the swarm
- `shrinker.py`: the search. It drops steps with `check/ddmin.py` and tries the variants from `simplifications.py`.
- `budget.py`: limits the number of runs
- `candidate_runner.py`: runs candidates with or without a mutant
- `run_candidate.py`: runs one candidate and compares its failure with the original, using `fault_meter.py`
- `shrunk_file.py`: writes the result
- `plan_shrinker.py`: the search for the plans of any tier, or of the grader. `shrink_swarm.py` runs the swarm's.
- `plan_to_scenario.py`: converts a shrunk plan to a scenario, using `swarm_recording.py`
- `inevitable.py`: finds the last point at which the failure could be avoided, using `branched_run.py`

If the failure is one of the scenario's own assertions, a candidate must have the same faults as the original run and be
given as much time. No candidate may change the clock drift that leases allow, because correct servers could then fail.
Candidates are parsed and run like any other scenario.
"""
