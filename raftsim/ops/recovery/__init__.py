"""`raftsim cluster recover`, which restores a local cluster's quorum with the repair that `raftsim why` plans.

- `plan.py`: runs the planner in `ops/why/repair/quorum_plan.py` on the disks, and works out what a recovery would lose
- `attempt.py`: carries out the plan, and continues after an interruption
- `questions.py`: what it asks before it may lose data
- `steps.py`: acts on the servers
"""
