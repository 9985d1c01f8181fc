"""The swarm: randomized runs in which a seed determines everything from the cluster size to the last fault.

- `swarm_run.py`: executes a plan, and returns its verdict
- `plan_validation.py`: checks a plan, using `fault_parameters.py` for the catalog's faults
- `plan_generator.py`: generates a seed's plan, using `raftsim.storm`
- `lulls.py`: interrupts a storm's random faults, so that the cluster stays worth testing
- `aimed_steps.py`: draws the steps that wait for a milestone
- `milestone_watch.py`: recognizes milestones and counts the rare states, in both tiers
- `storm.py`: declares and runs the actions of the storm
- `closing_phases.py`: declares and runs the actions that follow it, and repairs the cluster
- `lock_clients.py`, `backups.py`, and `autopilot_checks.py`: locks, restores, and autopilot, with their checks
- `readers.py`: blocking queries and stale reads on every server
- `losses.py`: permanent crashes and lost disks, and how many of them the cluster must tolerate
- `change_faults.py`: faults in the middle of a membership change
- `blocks.py`: whether a membership change has blocked the cluster, and whether the leader could have avoided that
- `final_repair.py`: the state that the cluster must reach after the faults
- `disk_strain.py`: disks that fail in the middle of a write, and then lose power
- `lease_expiry.py`: a renewed lock that expires under a stable leader
- `slow_network.py`: a failover on a slow network
- `slow_catch_up.py`: a follower that fetches a large state over a slow link
- `stale_data.py`: a restart with data from an earlier cluster
- `divergent_logs.py`: a deposed leader that returns with conflicting entries
- `client_requests.py`: the requests that the other modules share
- `coverage.py`: counts the rare events in a run

A third of the seeds use the default protocol settings. The additional faults appear in about these shares of the runs:

- 70%: faults and requests that wait for milestones
- Up to half: a failover on a network whose one-way delay is up to a quarter of the election timeout
- Up to a third each: locks, autopilot, and a follower that fetches 80 to 600 kB over a slow link
- A quarter each: restores, and leases with frequent membership changes and disk losses
- Up to a fifth: data from an earlier cluster
- 15%: a bandwidth limit on every link
- Every run that repairs all servers: divergent logs, and a follower that rejects all entries
- Half: disk failures that are followed by a power loss
- A sixth: a lease that expires in a healthy cluster

Most storms with membership changes also add servers back, until shortly before their end.

Seeds use time slots of 1, 20, or 250 ms, so that the swarm tests both single losses and bursts.
"""
