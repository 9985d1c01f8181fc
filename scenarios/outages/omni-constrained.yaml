# The only server that can still reach a majority is missing committed writes. In Raft, no server will vote for it, and
# no other server can win. Writes stop until a link is restored between two servers that have the writes.
# Prevent it: raftsim run outages/omni-constrained -set='steps.10.partition=[[hub, rim1, rim2], [hub, rim3]]'
# Source: https://omnipaxos.com/blog/how-omnipaxos-handles-partial-connectivity-and-why-other-protocols-cant/
name: omni-constrained
about: >
  The only server that can still reach a majority has an outdated log, so no leader can be elected. Writes stop until a
  link is repaired.
paper: "Omni-Paxos (EuroSys 2023), the constrained election scenario; Raft section 5.4.1 (election restriction)"

cluster: {nodes: 5}

steps:
  - until: {leader: one, converged: true}
    as: old
  - pick: follower:1
    as: hub
  - pick: follower:2
    as: rim1
  - pick: follower:3
    as: rim2
  - pick: follower:4
    as: rim3
  - put: 10
  - until: {converged: true}

  # Make the hub miss some writes.
  - link: {from: old, to: hub, cut: true}
  - put: 10
    via: old
  - partition: [[hub, rim1], [hub, rim2], [hub, rim3]]
  - crash: old
  - run: 30s

  - heal: all
  - until: {leader: one}
  - restart: old
  - until: {converged: true}

expect: {acked: present}
