# The leader's disk hangs indefinitely. Its heartbeats continue, but nothing can be committed until another server takes
# over.
name: leader-with-stuck-disk-stays
about: A leader whose disk hangs steps down, and the other servers elect a leader that can write.
paper: "hashicorp/raft issues 503, 612 and 666: a leader with a stuck disk stays leader"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - put: 1
  - disk: {node: leader, stall: forever}
    as: old
  - put: 1
    via: old
    wait: false
  - until: {leader: one, not: [old]}
    within: 5s
  - put: 1
  - disk: {node: old, repair: true}
  - until: {converged: true}

expect: {acked: present}
