"""Published Raft experiments, reproduced with simulated servers and compared with the original results.

- `run_experiment.py`: the table of experiments, and the code that runs their trials
- `figure16.py`, `availsim.py`, `split_votes.py`: election experiments, built on `election_trial.py` and
  `election_formula.py`
- `catch_up.py`, `membership_changes.py`: experiments that add servers, built on `long_log_cluster.py`
- `throughput.py`: a leader's latency and throughput
- `experiment_result.py`, `published_data.py`, `charts.py`: the results, the published numbers, and their charts

Costs such as latency and processing time are never server settings. They're modeled in links, disks, and `sim/host.py`.
"""
