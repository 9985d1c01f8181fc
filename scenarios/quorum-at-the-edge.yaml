# Five servers tolerate two failures at a time, not just two in total. Here a different pair fails in each round, until
# every server has been down or isolated. At any moment, three servers have every acknowledged write, even though no
# server was available the whole time.
name: quorum-at-the-edge
about: >
  In each round, a different pair of the five servers fails. Every server fails at least once and then catches up with
  the leader. Writes continue throughout, and no acknowledged write is lost.
paper: "Raft section 5.4.3 (any two majorities overlap); the fault atlas in TigerBeetle's simulator"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - put: 5
  - crash: [n1, n2]
  - until: {leader: one}
  - put: 5
  - restart: [n1, n2]
  - until: {converged: true}

  - isolate: n3
  - crash: n4
  - until: {leader: one, not: [n3]}
  - put: 5
    via: leader
  - heal: all
  - restart: n4
  - until: {converged: true}

  - crash: [n5, n1]
  - until: {leader: one}
  - put: 5
  - restart: [n5, n1]
  - until: {converged: true}

expect:
  - {voters: 5}
  - {acked: present}
