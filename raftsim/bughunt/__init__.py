"""Many simulated runs: they find bugs, make failures small, and measure.

- `swarm/`: random runs with random faults
- `sweep/`: many seeds of the swarm or of a scenario, on all cores
- `shrink/`: from a failing run to a small scenario
- `mutants/`: known bugs of Raft, planted into a copy of the package
- `twin/`: scenarios that describe a real cluster
- `server_logs/`: the causes of incidents in the logs of real servers
- `maintenance/`: whether a cluster survives one more failure at every step of a plan
- `user_raft/`: judges implementations of Raft by users
- `explore/`: a model checker for very small clusters
- `published/`: measurements of the Raft papers, repeated
- `timeout_table.py`: recommended election timeouts for given latencies (`latencies.py`)
"""
