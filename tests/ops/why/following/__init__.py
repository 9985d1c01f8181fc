"""Tests the advice of `raftsim why` by following it, in states that the agent swarm generates.

- `rounds.py`: runs `why` and follows its repair, until the cluster is healthy
- `frozen_storm.py`: stops a swarm run in the middle of its storm
- `plans/`: storms that once led to wrong advice
- `simulated_cli.py`: runs commands against simulated agents
- `simulated_site.py`: an operator of simulated hosts, who also carries out the steps that have no command
- `losses.py`: checks the destructive steps and the surviving writes against what the simulator knows
- `live_site.py`: applies a swarm plan to a local cluster, where every step must be a command
- `broken_clusters.py`: generates broken local clusters from a seed, with the whole fault catalog
"""
