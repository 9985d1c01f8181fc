"""Published measurements of Raft, repeated with simulated servers and compared with the published results.

- `run_experiment.py`: the table of experiments, and their trials
- `elections.py`: Figure 16, AvailSim and split votes, with a simulated trial and the closed form
- `new_servers.py`: membership changes, and new servers that get a long log
- `throughput.py`: latency and throughput of a leader
- `experiment_result.py`: the results, as numbers and lines

Costs are never settings of the servers: they belong to links, disks and `sim/host.py`.
"""
