# The vote of n2 for n1 arrives twice. With its own vote, n1 has two votes of five and not three, and n5 leads in this
# term.
name: replies-counted
about: A vote that the network has doubled is one vote. The candidate stays one, and another server leads in its term.
paper: "Raft section 5.2 (leader election): at most one vote per server and term"

cluster: {nodes: 5, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}

steps:
  - run: 50ms
  # n1 is a candidate in term 1. Only n2 receives its request, and the reply is held.
  - hold: {kind: vote, from: n1, to: [n3, n4, n5]}
    as: unheard
  - hold: {kind: vote-reply, from: n2, to: n1}
    as: grant
  - clock: {node: n1, jump: 2s}
  - until: {held: grant}
    within: 100ms

  # n5 is a candidate in the same term, and the other three servers elect it. n1 does not know that yet.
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
