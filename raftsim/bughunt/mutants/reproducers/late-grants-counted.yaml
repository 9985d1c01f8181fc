# n1 campaigns in term 1 and again in term 2. Its term 1 votes arrive late, after the same voters have elected n5 in
# term 2.
name: late-grants-counted
about: Votes from the previous term don't count in the current term, which already has a leader.
paper: "Raft sections 5.1 (replies from old terms are ignored) and 5.2 (one vote per term)"

cluster: {nodes: 5, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}

steps:
  - run: 50ms
  # Every server votes for n1 in term 1, but the votes are held back.
  - hold: {kind: vote-reply, to: n1, term: 1}
    as: late
  - clock: {node: n1, jump: 2s}
  - until: {held: {late: 4}}
    within: 100ms

  # In term 2, n1's requests don't reach any server, and n5 is elected.
  - hold: {kind: vote, from: n1, term: 2}
    as: unheard
  - clock: {node: n1, jump: 2s}
  - until: {held: {unheard: 4}}
    within: 100ms
  - hold: {kind: [append, heartbeat], from: n5, to: n1}
    as: news
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, term: 2}
    within: 100ms

  - deliver: late
  - run: 50ms
    throughout: {leader: n5, term: 2}

  - deliver: news
  - drop: unheard
  - put: 1
  - until: {converged: true}

expect: {acked: present}
