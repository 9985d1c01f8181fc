# A disk that hangs is worse than a disk that fails. The leader can't write, so nothing is committed. But heartbeats
# don't require disk I/O, so they keep the followers from starting an election. Clusters have been stuck in this state
# for hours. A leader must step down when a write takes longer than an election timeout.
# With the bug: raftsim run disk-stall-leader -mutant=leader-with-stuck-disk-stays
name: disk-stall-leader
about: >
  A leader whose disk hangs steps down. While clients keep writing, the other servers elect a leader that can write.
  When its disk recovers, the old leader rejoins as a follower. No acknowledged write is lost.
paper: "hashicorp/raft issues 503, 612 and 666: a leader with a stuck disk stays leader; Raft section 5.5"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - put: 10

  - disk: {node: leader, stall: forever}
    as: old
  - put: {count: 6, clients: 3}
    via: old
    wait: false
  - until: {leader: one, not: [old]}
    within: 5s
    as: new
  - put: 10
    via: new

  - disk: {node: old, repair: true}
  - until: {converged: true}
  - put: 10

expect:
  - {leader: new, voters: 3}
  - {acked: present}
