# A cut cable is worse than a crash, because the old leader keeps running and still thinks it's the leader. Raft has two
# defenses. Without a majority, the old leader can't commit anything, and with check-quorum, it soon steps down.
name: leader-isolated
about: >
  The leader of five servers is isolated from its peers but not from its clients. The other four elect a new leader. The
  old leader commits and acknowledges nothing, and steps down. When the partition heals, the servers converge.
paper: "Raft section 5.2 (leader election) and section 8 (client interaction); dissertation section 6.2"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s], prevote: true, check_quorum: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    within: 5s
  - put: 20

  # Isolate the leader from its peers only. Clients can still reach it.
  - isolate: leader
    as: old

  # It appends these writes to its log but can never commit them, so none of them may be acknowledged.
  - put: {count: 3, clients: 3}
    via: old
    within: 200ms
    acked: 0

  # For a while, two servers claim to be the leader, in different terms. Only one of them has a majority.
  - until: {leader: one, not: [old]}
    within: 5s
    as: new

  # The majority keeps serving. The old leader makes no progress and steps down, if it hasn't already.
  - put: 20
    via: new
  - until: {node: old, role: follower}
    within: 5s
  - run: 3s
    throughout:
      - {node: old, committed: unchanged}
      - {node: new, role: leader, term: unchanged}

  # Its uncommitted entries conflict with the new leader's log and are overwritten. None of them were acknowledged.
  # Pre-vote kept its term from rising, so it doesn't trigger an election when it rejoins.
  - heal: all
  - until: {converged: true}
    within: 5s

expect:
  - {leader: new, voters: 5}
  - {acked: present}
