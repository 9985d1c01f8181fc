# The guided tour's lesson on removing dead peers. The answers to its questions are in guided_tour/quizzes.js.
name: dead-peer
about: Dead servers raise the size of a majority until an operator removes them.

cluster: {nodes: 5, leader: n1, heartbeat: 100ms, election: [500ms, 1s]}
settings: {autopilot: false}

steps:
  - until: {leader: n1, voters: 5}
  - until: {converged: true}
  - say: These five servers are peers, and each has a vote. Every decision needs a majority, which is three.
  - crash: n4
  - crash: n5
  - run: 200ms
  - ask: n4 and n5 have died, and they won't come back. How many servers make a majority now?
  - run: 100ms
  - say: >
      Still three. Raft can't tell a dead server from a slow one, so both still count. One more failure would stop
      the cluster.
  - hold: {kind: append, from: n1, to: [n2, n3]}
    as: removal
  - change: {n5: remove}
    wait: false
  - until: {node: n1, last_index: "> n2.last_index"}
  - run: 5ms
  - say: >
      An operator asks the leader to remove n5, as with “raftsim operator raft remove-peer”. The leader adds the
      removal to its log, like any other write.
  - ask: Does n5 have to agree to its removal?
  - deliver: removal
  - until: {node: n2, commit: "== n1.last_index"}
  - say: No. The removal commits once a majority of the other four servers has it. That's n1, n2, and n3.
  - remove: n4
  - until: {node: n2, commit: "== n1.last_index"}
  - say: The operator removes n4 in the same way. That leaves three voters, so a majority is now two.
  - crash: n3
  - run: 100ms
  - ask: Now n3 fails too, and only two of the five servers are running. Can they still accept a write?
  - put: x=5
  - run: 200ms
  - say: >
      Yes, because two of three voters is a majority. Remove dead peers before the next failure, since the removal
      needs a majority too.

expect: {voters: 3}
