# n3 is down, so n1 needs n2's vote. The vote request arrives twice, and the first reply is lost.
name: repeated-request-refused
about: A vote is lost in transit, but the voter grants the duplicate request too, and the candidate wins.
paper: "Raft Figure 2 (RequestVote): granted if votedFor is null or the candidate"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - crash: n3
  - hold: {kind: vote, from: n1, to: n2}
    as: question
  - hold: {kind: vote-reply, from: n2, to: n1}
    as: answer
  - clock: {node: n1, jump: 2s}
  - until: {held: question}
    within: 100ms
  - duplicate: question
  - until: {held: answer}
    within: 100ms
  - drop: answer
  - deliver: question
  - until: {leader: n1, term: 1}
    within: 200ms
