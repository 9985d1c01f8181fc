# A server is removed from the configuration while it's unreachable. When its link recovers, it still thinks it's a
# member, but it receives no heartbeats. So it keeps requesting votes until an operator shuts it down. The members must
# not elect it, and their terms must not increase.
# With the bug: raftsim run removed-while-away -mutant=nobody-is-loyal
name: removed-while-away
about: >
  A server that doesn't know it was removed doesn't disrupt the cluster. It's isolated, removed by an operator, and then
  reconnected. It keeps requesting votes, but the other servers keep their leader and term, because a server that's in
  contact with a leader doesn't vote.
paper: "Raft section 6 (removed servers can disrupt the cluster); dissertation section 4.2.3"

cluster: {nodes: 4, heartbeat: 100ms, election: [500ms, 1s], prevote: false}
needs: [removed_server_keeps_running, removed_server_stays_removed]

steps:
  - until: {leader: one, voters: 4}
    as: chief
  - isolate: follower:1
    as: gone
  - remove: gone
  - until: {leader: chief, voters: 3}
  - put: 10
    via: chief

  - heal: all
  - run: 4s
    throughout:
      - {leader: chief, term: unchanged, voters: 3}
  - put: 10
    via: chief

expect:
  - {leader: chief, voters: 3}
  - {acked: present}
