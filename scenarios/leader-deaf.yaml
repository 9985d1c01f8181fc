# This is the worst kind of one-way failure. The leader's heartbeats arrive, so no follower starts an election. But the
# replies are lost, so the leader can't commit anything, and the cluster would be stuck indefinitely. With check-quorum,
# the leader steps down when it hasn't heard from a majority for an election timeout.
# With the bug: raftsim run leader-deaf -mutant=leader-without-quorum-stays
name: leader-deaf
about: >
  A leader that can send but not receive steps down. It gives up after an election timeout without replies, which lets
  the other servers elect a leader that receives their messages.
paper: "Raft dissertation section 6.2 (a leader steps down if an election timeout passes without a majority)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], check_quorum: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    as: old
  - put: 10

  - link: {from: {others: old}, to: old, cut: true}
  - until: {leader: one, not: [old]}
    within: 5s
    as: new
  - put: 10
    via: new

  - heal: all
  - until: {converged: true}

expect:
  - {voters: 3}
  - {acked: present}
