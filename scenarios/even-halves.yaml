# Four servers are no better than three. A majority of four is three, so both clusters tolerate one failure. Four
# servers can also be split evenly, in which case neither half has a majority and neither can make progress.
# With the bug: raftsim run even-halves -mutant=half-is-enough
# With the bug: raftsim run even-halves -mutant=half-of-the-votes
name: even-halves
about: >
  Four servers are split two and two, and neither side can make progress. The leader steps down, no new leader is
  elected, and no write is acknowledged. When the partition heals, the cluster recovers automatically.
paper: "Raft sections 5.2 (elections need a majority) and 5.3 (commits need a majority); Nomad's server deployment table"

cluster: {nodes: 4, heartbeat: 100ms, election: [500ms, 1s], check_quorum: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    as: old
  - put: 10

  - partition: [[old, follower:1], [follower:2, follower:3]]
  - put: {count: 2, clients: 2}
    via: old
    within: 300ms
    acked: 0

  # The leader hears from only one of its three followers, and two servers aren't a majority. It steps down instead of
  # keeping clients waiting.
  - until: {leader: none}
    within: 3s
  - run: 3s
    throughout: {leader: none}

  - heal: all
  - until: {leader: one}
    within: 5s
  - put: 10
  - until: {converged: true}

expect:
  - {voters: 4}
  - {acked: present}
