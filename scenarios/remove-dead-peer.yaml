# A dead server still counts toward the quorum size as long as it's in the configuration. If two of five servers are
# dead, the cluster needs all three of the others. When an operator removes the servers that won't come back, the quorum
# shrinks too. A three-server cluster has a quorum of two, so it can tolerate another failure.
name: remove-dead-peer
about: >
  Two of five servers crash, and an operator removes them with DELETE /v1/operator/raft/peer. The configuration shrinks
  to three voters, so the cluster survives a third failure that would otherwise have caused quorum loss.
paper: "Raft section 6 (cluster membership changes); dissertation section 4.1"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one, voters: 5}
    within: 5s
    as: chief
  - put: 10

  - crash: follower
    as: first
  - crash: follower
    as: second

  # Remove one server at a time, so that every majority of the old configuration overlaps every majority of the new one.
  - remove: first
  - remove: second
  - check: {leader: chief, voters: 3}

  # Verify the removals. Two running servers are a majority of three voters, but they wouldn't be a majority of five.
  - crash: follower
    as: third
  - put: 10
  - restart: third
  - until: {converged: true}
    within: 5s

expect: {acked: present}
