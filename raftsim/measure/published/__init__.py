"""Published measurements of Raft, repeated with simulated servers and compared with the published results.

- `run_experiment.py`: the table of experiments, and the code that runs their trials
- `figure16.py`, `availsim.py`, `split_votes.py`: election experiments, built on `election_trial.py` and
  `election_formula.py`
- `catch_up.py`, `membership_changes.py`: experiments with new servers, built on `long_log_cluster.py`
- `throughput.py`: the latency and throughput of a leader
- `experiment_result.py`, `published_data.py`, `charts.py`: the results, the published numbers, and their charts

Costs are never server settings. They belong to links, disks and `sim/host.py`.
"""
