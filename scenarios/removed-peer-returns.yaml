# A server that's removed while it's down never receives the configuration that removes it. If someone restarts it, its
# own log still lists it as a voter, so it campaigns. The remaining members must keep their leader and their term.
name: removed-peer-returns
about: >
  Two dead servers are removed and later restarted, and they don't disrupt the cluster. They try to campaign, but the
  members are in contact with their leader, so none of them grants a pre-vote.
paper: "Raft section 6 (cluster membership changes); dissertation section 4.2.3 (disruptive servers)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s], prevote: true}
needs: [removed_server_keeps_running, removed_server_stays_removed]

steps:
  - until: {leader: one, voters: 5}
    within: 5s
    as: chief
  - put: 10

  - crash: follower
    as: first
  - crash: follower
    as: second
  - remove: first
  - remove: second
  - until: {leader: chief, voters: 3, converged: true}
    within: 5s

  # The removed servers were never told about their removal. They restart, get no heartbeats, and try to campaign. But
  # the members are in contact with their leader, so none of them grants a pre-vote, and the term doesn't change.
  - restart: first
  - restart: second
  - run: 5s
    throughout:
      - {leader: chief, term: unchanged, voters: 3}
  - put: 10
  - until: {converged: true}
    within: 5s

expect: {acked: present}
