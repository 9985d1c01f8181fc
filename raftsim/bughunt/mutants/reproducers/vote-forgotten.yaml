# n1 and n3 campaign in the same term. n2 votes for n1 and becomes its follower. When n3's request finally arrives, n2
# must not vote a second time in this term.
name: vote-forgotten
about: A server that's following the leader it voted for rejects another candidate in the same term.
paper: "Raft section 5.2 and Figure 2: votedFor belongs to a term, and only a new term clears it"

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
