# A decision exercise for the web UI. Its outcomes are in guided_tour/decisions.js. The same steps also run with the
# mutant any-log-gets-the-vote, so the captions after the question must be true for both runs.
name: decide-vote
about: A server that's missing an acknowledged write asks for votes.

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
      You are n2. A client successfully wrote x = 5, and then the leader, n1, crashed. You have that entry, but n3
      doesn't. Now n3 is asking for your vote.
  - deliver: request
  - until: {leader: one}
    as: next
  - until: {node: [n2, n3], committed: "== next.last_index"}
  - say: "{next} wins the election and updates the other server's log to match its own."
  - get: x
    via: next
  - run: 10ms
  - note: The client has received a response.
