"""Reproducers for the agent tier's mutants. Each takes a seed, and raises InvariantViolated if its mutant is injected.

- `joins.py`: bootstraps, wiped servers, and addresses
- `rebuilds.py`: forced recoveries, rebuilds, and backups
- `slow_environments.py`: slow links, disks, and DNS, and failures that nothing reports
- `swarm_plans.py`: joins that need the agent swarm's operator and checks
- `steps.py`: the requests and checks that the reproducers share
"""
