"""The agent swarm: an operator follows the manual on real agents, while faults strike and users make requests.

- `agent_run.py`: executes a plan, from the first start to the verdict
- `planning.py`: generates and validates plans
- `themes.py`: the procedures that a storm starts with
- `cluster_setup.py`: the settings and lasting conditions of a run
- `storm_faults.py`: the faults, including those of the catalog
- `strangers.py`: other people's servers, at the addresses that the cluster has vacated
- `procedures.py`: the operator's procedures, and ordinary mistakes in them
- `drills.py`: what a healthy cluster must get through without losing its quorum
- `degraded.py`: the drill that operates a cluster during a lasting fault
- `leader_changes.py`: the drill that changes the leader under load
- `first_server.py`: the drill that wipes the server from which a cluster grew
- `survived_errors.py`: the drill that causes the errors that a server survives
- `expiry.py`: the part of that drill in which a restore and a token expire
- `drill_turns.py`: which drills each seed runs
- `availability.py`: what a connected majority must do before the repair
- `excuses.py`: the documented limits that a run meets, some of which switch a check off
- `cluster_operator.py`: the operator's requests, which bring the membership in line with the deployment
- `deployment.py`: which servers should run, and their configuration files
- `stored_logs.py`: what the disks hold, and whether that's enough to elect a leader
- `repair.py`: the state that the cluster must reach after the faults
- `idle_clients.py`: clients that disappear without closing their connections
- `oracle/`: the users, and the checks of what they observe

The swarm decides whether an excuse applies from its own record of the disks, messages, and requests. After the storm, a
shutdown may only time out if the disks are slow.

A needless repair could hide a bug, so the operator follows these rules:

- If a server lists another in `retry_join`, the operator adds it only if the operator may have removed it.
- To apply new join settings, it only restarts non-members whose old join list leads to no running member, and servers
  that lack the logs or addresses to elect a leader.
- It wipes a disk that the agent refuses, or that has another history, only if the plan may have caused that.
- It uses `peers.json` only if the disks can't elect a leader, and the plan may have caused that. If no member has data
  left, it starts an empty cluster instead.

In the closing bootstrap, one server often starts late, but never the only server in `retry_join`. The others would have
to wait for their next attempt to find it.

A procedure only changes the intended cluster in `deployment.py`, and `cluster_operator.py` works toward it. Any
procedure can therefore be abandoned or deleted.
"""
