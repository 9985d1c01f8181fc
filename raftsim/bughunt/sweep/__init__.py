"""Sweeps, which run many seeds of a scenario or the swarm in parallel and summarize the results.

- `subjects.py`: what a sweep can run
- `possible_events.py`: the rare events that a scenario could cause
- `sweep_job.py`: runs one sweep
- `comparison_job.py`: runs one sweep for each combination of the values in `-set`
- `breakdown.py`: compares the runs by those values, or by the values from `vary`
- `sweep_report.py`: writes a sweep's HTML reports
- `process_pool.py`: runs the seeds in parallel
- `named_executors.py`: Dask and custom executors
- `dask_executor.py`: notices the loss of a Dask cluster
- `seed_result.py`: the result of one seed, and the signature that groups failures
- `tally.py`: the combined results
- `distribution.py`: the median, the 99th percentile, and the worst case of a figure
- `saved_state.py`: the files that let a sweep resume
- `sweep_output.py`: the final result as JSON or JUnit XML
- `mutant_hunt.py`: how many seeds the swarm needs to find a mutant

Each result depends only on the subject and the seed, and the tally doesn't depend on the order of the results. A sweep
therefore gives the same answer wherever it runs.
"""
