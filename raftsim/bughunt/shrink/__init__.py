"""Shrinking: from a run that fails to the smallest scenario found that still fails by the same judge.

- `shrinker.py`: the search, with `check/ddmin.py` for steps. It runs candidates with or without a planted bug, and
  makes the file with the result
- `play_candidate.py`: plays a candidate, and compares its failure and its faults with the first ones
- `shrink_swarm.py`: shrinks a run of the swarm, which `swarm_replay.py` records and replays in parts, to a scenario
- `inevitable.py`: the last moment at which the failure could be avoided, by runs with the same past and another future

A candidate that fails a demand of its file must have the same faults and as much time as the first run. Every candidate
is read and played as any other scenario.
"""
