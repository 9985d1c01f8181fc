# Links fail until only one server, the hub, can reach all the others. The leader can reach only the hub, which isn't a
# majority. But the hub still gets its heartbeats, so it never campaigns. If the leader steps down, the hub wins.
# Prevent it: raftsim run outages/omni-quorum-loss -set=cluster.check_quorum=true
# Source: https://omnipaxos.com/blog/how-omnipaxos-handles-partial-connectivity-and-why-other-protocols-cant/
name: omni-quorum-loss
about: >
  The leader has lost its majority, but the only server that could replace it still gets its heartbeats. No write
  succeeds, even though one server can reach all the others.
paper: "Omni-Paxos (EuroSys 2023), the quorum-loss scenario; Raft dissertation section 6.2 (check quorum)"

cluster: {nodes: 5, check_quorum: false}
clients:
  - {name: app, count: 2, keys: 2, rate: 20/s}

steps:
  - until: {leader: one}
    as: old
  - pick: follower:1
    as: hub
  - run: 1s
  - partition: [[hub, old], [hub, follower:2], [hub, follower:3], [hub, follower:4]]
  - run: 20s
  - heal: all
  - until: {converged: true}

expect: {acked: present}
