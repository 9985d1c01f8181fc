"""Plans one ordered repair for a raftsim cluster. Other products only get each rule's own steps.

- `inventory.py`: lists the servers of every history, with what's known about their processes and disks
- `histories.py`: chooses the history to keep, and decides whether its disks can elect a leader
- `planner.py`: decides what to do, and in which order
- `host_steps.py`: the steps that act on processes and disks, in a local cluster or on the operator's own hosts
- `api_steps.py`: the steps that send a request
- `plan.py`: the result
"""
