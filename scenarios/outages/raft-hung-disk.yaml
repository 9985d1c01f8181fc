# A leader's disk hung without reporting an error. Its heartbeats continued, so no server started an election, and the
# cluster stopped making progress. raftsim prevents this by making a leader step down when its disk stops responding.
# See the outage: raftsim run outages/raft-hung-disk -mutant=leader-with-stuck-disk-stays
# Source: https://github.com/hashicorp/raft/issues/503
name: raft-hung-disk
about: >
  The leader's disk hangs for 20 seconds, and another server takes over within a second or two. The leader steps down
  because its disk isn't responding, even though it could still send heartbeats.
paper: "hashicorp/raft issue 503"

cluster: {nodes: 3}
clients:
  - {name: app, count: 2, keys: 2, rate: 20/s}

steps:
  - until: {leader: one}
  - run: 1s
  - disk: {node: leader, stall: 20s}
    as: stuck
  - run: 20s
  - until: {converged: true}

expect: {acked: present}
