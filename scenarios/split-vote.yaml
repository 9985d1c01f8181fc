# Two followers start an election at the same moment. Each votes for itself, the remaining votes are split, and neither
# gets a majority. Raft resolves this with randomness. Both pick a new random timeout, and the one that times out first
# wins the next term.
# With the bug: raftsim run split-vote -mutant=half-of-the-votes
name: split-vote
about: >
  Two candidates split the vote, and a later term settles the election. They campaign at the same instant, and each gets
  two of the four votes, including its own. That term has no leader.
paper: "Raft section 5.2 (split votes, and how randomized timeouts resolve them)"

# The timeout is long because on a busy machine, live servers can need a second for the steps of the first term.
cluster: {nodes: 4, heartbeat: 500ms, election: [2500ms, 5s], prevote: false}

steps:
  - run: 50ms
  # Each candidate's request reaches a different server first and gets that server's vote.
  - hold: {kind: vote, from: n1, to: [n2, n4], term: 1}
    as: late-one
  - hold: {kind: vote, from: n2, to: [n1, n3], term: 1}
    as: late-two
  - clock: {node: n1, jump: 10s}
  - clock: {node: n2, jump: 10s}
  - until: {held: {late-one: 2, late-two: 2}}
    within: 100ms
  - run: 20ms
  - deliver: late-one
  - deliver: late-two
  - run: 100ms
    throughout: {leader: none}
  - check: {node: all, term: 1}

  - until: {leader: one, term: ">= 2"}
    within: 50s
  - put: 10

expect: {acked: present}
