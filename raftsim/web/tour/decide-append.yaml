# A decision exercise for the web UI. Its outcomes are in guided_tour/decisions.js. The same steps also run with the
# mutant any-append-cuts, so the captions after the question must be true for both runs.
name: decide-append
about: A duplicate of an old message reaches the only follower that has an acknowledged write.

cluster: {nodes: 3, prevote: false}
settings: {max_append_entries: 1, stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, converged: true}
  - isolate: n3
  - hold: {kind: append, from: n1, to: n2, limit: 2}
    as: late
  - put: x=4
    via: n1
    wait: false
  - until: {held: {late: 1}}
  - put: x=5
    via: n1
    wait: false
  - until: {held: {late: 2}}
  - duplicate: late
    count: 1
  - deliver: late
    count: 1
    which: newest
  - until: {node: n1, applied: 4}
  - crash: n1
  - ask: >
      You are n2. Clients successfully wrote x = 4 and then x = 5 before the leader, n1, crashed. Now a duplicate of an
      old message from n1 arrives, and it ends at x = 4. What do you do with your entry for x = 5?
  - deliver: late
  - run: 5ms
  - heal: all
  - clock: {node: n2, jump: 2s}
  - until: {leader: n2}
  - say: You're elected leader, so your log becomes the cluster's log.
  - get: x
    via: n2
  - run: 10ms
  - note: The client has received a response.
