# A three-node cluster was mistakenly configured for four nodes, so its quorum size was three. Everything worked until
# one node failed and the other two couldn't elect a master.
# Prevent it: raftsim run outages/bonsai-fourth-node -set=cluster.nodes=3
# Source: https://status.bonsai.io/incidents/n270nfrj99zb
name: bonsai-fourth-node
about: >
  A nonexistent member raises the quorum size, so a single failure takes down a three-server cluster. The
  misconfiguration goes unnoticed until it's too late.
paper: "Bonsai's post-mortem of a service interruption in EU-West"

cluster: {nodes: [{id: n1}, {id: n2}, {id: n3}, {id: n4, up: false}]}

steps:
  - until: {leader: one}
  - put: 10
  - power_off: follower:1
    as: dead
  - run: 20s
  - restart: dead
  - until: {leader: one}
  - put: 10

expect: {acked: present}
