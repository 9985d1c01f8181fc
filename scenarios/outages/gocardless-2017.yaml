# The primary database's disk array failed, and a process on its synchronous replica crashed at the same time. Both
# replicas were available, but the cluster manager's settings kept it from promoting either one for almost two hours.
# Here a setting has the same effect, because one of the two remaining replicas is a non-voter.
# Prevent it: raftsim run outages/gocardless-2017 -set=cluster.nodes.3.voter=true
# Source: https://gocardless.com/blog/incident-review-api-and-dashboard-outage-on-10th-october/
name: gocardless-2017
about: >
  The primary fails, and a setting prevents both healthy replicas from taking over. Only one of the two voters is left,
  which isn't a majority.
paper: "GoCardless's incident review of 10 October 2017"

cluster:
  nodes: [{id: primary}, {id: replica}, {id: spare, voter: false}]
  leader: primary

steps:
  - put: 10
  - power_off: primary
  - run: 20s
  - restart: primary
  - until: {converged: true}

expect: {acked: present}
