# A leader can be asked to remove itself, but it has to commit the change first. It stays leader until its removal is
# committed by a majority that doesn't include itself, and only then steps down. With fast failover, it tells one of
# the other servers to campaign. Otherwise, they elect a new leader once they stop receiving heartbeats.
name: remove-leader
about: >
  An operator removes the leader of a three-server cluster. The leader commits its own removal and steps down, and the
  other two servers elect a new leader. The removed server keeps running but doesn't disrupt the cluster.
paper: "Raft section 6 (cluster membership changes); dissertation section 4.2.2 (removing the current leader)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], prevote: true}
needs: [removed_server_keeps_running, removed_server_stays_removed]

steps:
  - until: {leader: one, voters: 3}
    within: 5s
  - put: 10

  # The response arrives once the new configuration is committed, which requires both remaining servers.
  - remove: leader
    as: old
  - until: {leader: one, not: [old], voters: 2}
    within: 5s
    as: new

  # A removed server can't be the leader, doesn't vote, and isn't asked for its vote.
  - until: {node: old, role: follower}
    within: 2s
  - run: 5s
    throughout:
      - {leader: new, term: unchanged, voters: 2}
      - {node: old, role: follower}
  - put: 10
  - until: {converged: true}
    within: 5s

expect: {acked: present}
