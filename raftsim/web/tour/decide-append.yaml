# A decision of the page; guided_tour/decisions.js has its outcomes. The same steps are played with the planted bug
# any-append-cuts, so the captions after the question fit both runs.
name: decide-append
about: An old message arrives again at the only follower that has an acknowledged write.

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
      Clients got an ok for x = 4 and for x = 5, then the leader n1 died. You are n2. An old message of n1 arrives again:
      it ends with x = 4. What becomes of your entry behind that?
  - deliver: late
  - run: 5ms
  - heal: all
  - clock: {node: n2, jump: 2s}
  - until: {leader: n2}
  - say: You are elected, and your log is the log of the cluster now.
  - get: x
    via: n2
  - run: 10ms
  - note: The client has its answer.
