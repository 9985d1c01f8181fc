# The disk of the leader hangs for good. Its heartbeats go on, but no entry can be committed until another server leads.
name: leader-with-stuck-disk-stays
about: A leader whose disk hangs gives up, and the others elect one that can write.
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
  - disk: {node: old, mend: true}
  - until: {converged: true}

expect: {acked: present}
