"""Sweeps: run many seeds of a scenario or of the swarm in parallel, and summarize the results.

- `subjects.py`: what a sweep can run, and how soon the swarm finds a planted bug
- `process_pool.py`: where it runs
- `seed_result.py`: the result of one seed, and of all together
- `sweep_output.py`: the files of a sweep

A result depends on the subject and the seed alone, and the tally does not depend on the order of results. So it does
not matter where a sweep runs.
"""
