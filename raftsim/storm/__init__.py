"""What the swarm and property tests share: generators of random faults, and rules that notice a bug early.

- `run_setup.py` and `setup_generator.py`: a cluster's settings, network, disks, and clients
- `rounds.py`: generates faults and requests, using `fault_mix.py` and `fault_menu.py`
- `milestones.py`: the brief states that a run counts, and that a step can wait for
- `raft_rules/`: checks Raft's rules after each of a server's inputs, in both tiers
- `rules.py`: checks the causes of failures outside the protocol, in `leader_rules.py`, `storage_rules.py`, and
  `autopilot_rules.py`
- `promises/`: checks each response against the promises to clients
- `all_rules.py`: enforces them in a scenario
- `change_history.py`: when each membership change started, and whether its leader abandoned it
- `confirmations.py`: which voters replied to the leader after a membership change was requested
- `cluster_queries.py`: read-only queries about a simulated cluster

`testing/storms.py` expresses the rounds as scenario steps, so that a property test's failure shrinks, prints, and
replays like any other.
"""
