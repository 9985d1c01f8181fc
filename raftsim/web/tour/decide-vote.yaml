# A decision of the page; guided_tour/decisions.js has its outcomes. The same steps are played with the planted bug
# any-log-gets-the-vote, so the captions after the question fit both runs.
name: decide-vote
about: A server that lacks an acknowledged write asks for votes.

cluster: {nodes: 3, prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, converged: true}
  - isolate: n3
  - put: x=5
    via: n1
  - crash: n1
  - heal: all
  - hold: {kind: vote, from: n3, to: n2}
    as: request
  - clock: {node: n3, jump: 2s}
  - until: {held: request}
  - ask: >
      A client got an ok for x = 5, then the leader n1 died. You are n2, and have that entry. n3 does not have it, and
      asks for your vote.
  - deliver: request
  - until: {leader: one}
    as: next
  - until: {node: [n2, n3], committed: "== next.last_index"}
  - say: "{next} is elected, and makes the other log equal to its own."
  - get: x
    via: next
  - run: 10ms
  - note: The client has its answer.
