"""The swarm: randomized runs in which a seed determines everything from the cluster size to the last fault.

- `swarm_run.py`: a single run, from its random choices to its verdict
- `fault_mix.py`: a run's random settings and fault probabilities
- `fault_scheduler.py`: chooses the random faults, some of them from `fault_menu.py`
- `leader_faults.py`: faults that target the leader
- `losses.py`: permanent crashes and lost disks, and how many of them the cluster must tolerate
- `change_faults.py`: faults in the middle of a membership change
- `change_history.py`: when each membership change started, and whether its leader abandoned it
- `confirmations.py`: which voters replied to the leader after a membership change was requested
- `blocks.py`: whether a membership change has blocked the cluster, and whether the leader could have avoided that
- `final_repair.py`: the state that the cluster must reach after the faults
- `slow_network.py`: a failover on a slow network
- `slow_catch_up.py`: a follower that fetches a large state over a slow link
- `stale_data.py`: a restart with data from an earlier cluster
- `cluster_queries.py` and `client_requests.py`: the queries and requests that the other modules share
- `coverage.py`: counts the rare events in a run
"""
