"""Plans one ordered repair for a raftsim cluster. Other products only get each rule's own steps.

- `inventory.py`: lists the servers of every history, with what's known about their processes and disks
- `histories.py`: chooses the history to keep, and decides whether its disks can elect a leader
- `quorum_plan.py`: decides how that history regains a leader, which `ops/recovery/` can carry out
- `planner.py`: turns that into steps, and adds the repairs of links and membership
- `lost_files.py`: rebuilds the running servers whose files were deleted
- `host_steps.py`: the steps that act on processes and disks, in a local cluster or on the operator's own hosts
- `api_steps.py`: the steps that send a request
- `plan.py`: the result
"""
