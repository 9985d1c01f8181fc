"""The swarm: whole runs drawn from a seed, from the number of servers to the last fault, and how they must end.

- `swarm_run.py`: one run, from its random choices to its verdict
- `fault_mix.py`: the random settings of a run, and the probability of each fault
- `fault_schedule.py`: injects the random faults
- `leader_faults.py`: faults aimed at the leader
- `losses.py`: servers that crash for good and disks that are lost, and how many of them the cluster must tolerate
- `change_faults.py`: faults in the middle of a membership change
- `change_history.py`: when each membership change started, and whether its leader abandoned it
- `blocks.py`: whether a membership change has blocked the cluster, and whether the leader could have avoided that
- `final_repair.py`: the state that the cluster must reach after the faults
- `slow_network.py`: a failover on a slow network
- `stale_data.py`: a restart with data from an earlier cluster
- `cluster_queries.py` and `client_requests.py`: the queries and requests that all of these use
- `coverage.py`: the rare events that a run has shown
"""
