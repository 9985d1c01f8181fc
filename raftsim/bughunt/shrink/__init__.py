"""Shrinking: from a run that fails to the smallest scenario found that still fails by the same judge.

- `shrink_subject.py`: the entry point, for a scenario or the swarm
- `shrinker.py`: the search. It drops steps with `check/ddmin.py` and tries the variants from `simplifications.py`.
- `candidate_runner.py`: runs candidates with or without a mutant
- `play_candidate.py`: runs one candidate and compares its failure with the original, using `fault_meter.py`
- `shrunk_file.py`: writes the result
- `shrink_swarm.py`: shrinks a swarm run, using `swarm_recording.py`, `swarm_replay.py`, and `acts_to_scenario.py`
- `inevitable.py`: finds the last point at which the failure could be avoided, using `other_future.py`

A candidate that fails a demand of its file must have the same faults and as much time as the first run. Every candidate
is read and played as any other scenario.
"""
