"""What the swarm and property tests share: generators of random faults, and rules that notice a bug early.

- `run_setup.py` and `setup_generator.py`: a cluster's settings, network, disks, and clients
- `rounds.py`: generates faults and requests, using `fault_mix.py` and `fault_menu.py`
- `rules.py`: checks for the causes of failures, in `election_rules.py`, `leader_rules.py`, and `storage_rules.py`
- `all_rules.py`: enforces them in a scenario, along with `message_loops.py`
- `change_history.py`: when each membership change started, and whether its leader abandoned it
- `confirmations.py`: which voters replied to the leader after a membership change was requested
- `cluster_queries.py`: read-only queries about a simulated cluster

`testing/storms.py` expresses the rounds as scenario steps, so that a property test's failure shrinks, prints, and
replays like any other.
"""
