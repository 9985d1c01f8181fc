# n2's vote for n1 arrives twice. Counting its own vote, n1 has two votes out of five, not three, and n5 is the leader
# for this term.
name: replies-counted
about: A duplicated vote counts only once. The candidate doesn't win, and another server is the leader for the term.
paper: "Raft section 5.2 (leader election): at most one vote per server and term"

cluster: {nodes: 5, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}

steps:
  - run: 50ms
  # n1 campaigns in term 1. Only n2 receives its request, and n2's reply is held back.
  - hold: {kind: vote, from: n1, to: [n3, n4, n5]}
    as: unheard
  - hold: {kind: vote-reply, from: n2, to: n1}
    as: grant
  - clock: {node: n1, jump: 2s}
  - until: {held: grant}
    within: 100ms

  # n5 campaigns in the same term and wins with the remaining votes. n1 doesn't know that yet.
  - hold: {kind: [append, heartbeat], from: n5, to: n1}
    as: news
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, term: 1}
    within: 100ms

  - duplicate: grant
  - deliver: grant
  - run: 50ms
    throughout: {leader: n5, term: 1}

  - deliver: news
  - drop: unheard
  - put: 1
  - until: {converged: true}

expect: {acked: present}
