# Two servers request votes at the same moment and split the vote. Clock jumps determine the two candidates, and their
# requests are held back until both have started campaigning.
name: split-vote
about: >
  A split vote. Two candidates each get two of the four votes, so neither wins. Random timeouts break the tie in the
  next term.
paper: "Raft section 5.2 (split votes, and how randomized timeouts resolve them)"

cluster: {nodes: 4, heartbeat: 100ms, election: [500ms, 1s], prevote: false}

steps:
  - run: 50ms
  - say: These four servers don't have a leader yet.
  - hold: {kind: vote, from: n1, to: [n2, n4], term: 1}
    as: late-one
  - hold: {kind: vote, from: n2, to: [n1, n3], term: 1}
    as: late-two
  - clock: {node: n1, jump: 2s}
  - clock: {node: n2, jump: 2s}
  - until: {held: {late-one: 2, late-two: 2}}
    within: 100ms
  - say: The timers on n1 and n2 run out at the same moment. Each votes for itself and asks the others.
  - ask: Who wins?
  - note: A majority of four is three. Each candidate has its own vote, and only two votes are left.
  - run: 20ms
  - say: >
      Neither. Each has two of the four votes and needs three. No server can vote twice in a term, so the requests that
      are still in flight arrive too late.
  - deliver: late-one
  - deliver: late-two
  - run: 100ms
    throughout: {leader: none}
  - say: Both give up. This term will never have a leader.
  - ask: Can this go on forever?
  - note: It could if all the timers were the same length. Compare the arcs now.
  - until: {leader: one, term: ">= 2"}
    within: 10s
    as: winner
  - say: >
      It's very unlikely. Each server picks a new random timeout. This time, {winner} went first and won a majority in
      the new term.

expect: {leader: winner}
