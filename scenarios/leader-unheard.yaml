# Networks can also fail in just one direction, because of a firewall rule, a full queue, or one broken fiber in a pair.
# Here all messages from the leader are lost, but it still receives messages from the other servers. They stop getting
# heartbeats and elect a new leader. The old leader finds out from the higher term in their messages.
# With the bug: raftsim run leader-unheard -mutant=leader-kept-by-pre-candidate
name: leader-unheard
about: >
  A leader that can receive but not send is replaced and follows the new leader. It still hears from the other servers,
  so it learns about the new term while its own messages are still being lost.
paper: "Raft section 5.1 (a server that sees a higher term becomes a follower)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], prevote: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    as: old
  - put: 10

  - link: {from: old, to: {others: old}, cut: true}
  - until: {leader: one, not: [old]}
    within: 5s
    as: new
  - until: {node: old, role: follower}
    within: 2s
  - put: 10
    via: new
  - run: 2s
    throughout: {leader: new, term: unchanged}

  - heal: all
  - until: {converged: true}

expect:
  - {leader: new}
  - {acked: present}
