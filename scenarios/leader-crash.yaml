# Raft guarantees that a cluster survives the loss of its leader, along with every write acknowledged before, during, or
# after the failure. It doesn't guarantee a definite result for every request. A write that's in flight when the leader
# crashes has an "unknown" outcome, because no server can tell the client whether it was committed.
name: leader-crash
about: >
  The leader of a three-server cluster is killed during a stream of writes. The other two servers elect a new leader,
  and writes continue. Every acknowledged write is still there when the old leader comes back.
paper: "Raft sections 5.2 (leader election), 5.3 (log replication) and 5.4 (safety)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    within: 5s

  # Start with twenty writes, each acknowledged once a majority has it on disk.
  - put: 20

  # Keep writing in the background, and kill the leader partway through.
  - put: {count: 60, clients: 3}
    wait: false
  - until: {leader: one, committed: ">= 40"}
    within: 5s
  - crash: leader
    as: old

  # The other two servers notice that the leader is gone. One of them campaigns and gets the other's vote.
  - until: {leader: one, not: [old]}
    within: 5s
    as: new

  # Two out of three is a majority, so the cluster keeps working, but it can't tolerate another failure.
  - put: 20

  # The old leader restarts, sees a higher term, and becomes a follower. Its unreplicated entries are overwritten.
  - restart: old
  - until: {converged: true}
    within: 5s

expect:
  - {node: old, role: follower}
  - {node: new, role: leader}
  - {acked: present}
