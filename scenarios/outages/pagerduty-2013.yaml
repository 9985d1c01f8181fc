# Three data centers were chosen because they had no infrastructure in common. Two of them turned out to share a peering
# point, and it failed. The third site alone had no quorum. Here a server's zone represents its route to the others.
# Prevent it: raftsim run outages/pagerduty-2013 -set=cluster.nodes.2.zone=east
# Source: https://www.pagerduty.com/blog/outage-post-mortem-april-13-2013/
name: pagerduty-2013
about: >
  Two of three data centers depend on the same connection, and its failure takes down the cluster. The third keeps
  running, but doesn't have a majority.
paper: "PagerDuty's post-mortem of 13 April 2013"

cluster:
  nodes: [{id: dc1, zone: west}, {id: dc2, zone: west}, {id: dc3, zone: south}]
  leader: dc3

steps:
  - put: 10
  - isolate: {zone: west}
  - run: 20s
  - heal: all
  - until: {converged: true}

expect: {acked: present}
