# n1 and n3 are candidates in the same term. n2 votes for n1 and follows it. Then the request of n3 arrives: n2 must not
# vote again in this term.
name: vote-forgotten
about: A server that follows the leader it has voted for is asked by another candidate of the same term, and refuses.
paper: "Raft section 5.2 and Figure 2: votedFor is of the term, and is cleared by a new term alone"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}

steps:
  - run: 50ms
  - hold: {kind: vote, from: n3}
    as: late
  - clock: {node: n3, jump: 2s}
  - until: {held: {late: 2}}
    within: 100ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, term: 1}
    within: 100ms
  - put: 1
  - crash: n1
  - deliver: late
  - until: {leader: one}
    within: 5s

expect: {acked: present}
