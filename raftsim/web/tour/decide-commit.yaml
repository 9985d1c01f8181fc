# A decision exercise for the web UI. Its outcomes are in guided_tour/decisions.js. The same steps also run with the
# mutant commit-prior-term, so the captions after the question must be true for both runs.
#
# This is Figure 8 of the Raft paper. The client that wrote x = 5 gets no acknowledgment once the term has changed, so
# the scenario makes the promise to a reader instead. A stale read only returns committed values.
name: decide-commit
about: A leader has replicated an entry from an earlier term to a majority.

cluster: {nodes: 5, prevote: false}
settings: {max_append_entries: 1, stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, converged: true}
  - put: x=4
    via: n1
  - until: {converged: true}
  - hold: {kind: append, from: n1, to: [n3, n4, n5]}
    as: unsent
  - put: x=5
    via: n1
    wait: false
  - until: {node: n2, last_index: 4}
  - until: {held: {unsent: 3}}
  - hold: {kind: append, from: n5}
    as: alone
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, last_index: 4}
  - until: {held: {alone: 4}}
  - crash: n5
  - drop: alone
  - drop: unsent
  - hold: {kind: append, from: n1, index: "> 4"}
    as: newer
  - hold: {kind: append, from: n1, to: [n3, n4], index: 4}
    as: copies
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {held: {copies: 2}}
  - hold: {kind: append-reply, from: [n3, n4]}
    as: answers
  - deliver: copies
  - run: 5ms
  - ask: >
      You are n1, the leader in term 3. Your entry x = 5 dates from term 1, and you've just learned that four of the
      five servers have it.
  - deliver: answers
  - run: 5ms
  - operator: {node: n1, get: "/v1/var/x?stale"}
  - run: 5ms
  - say: A client just asked you for the committed value of x.
  - crash: n1
  - drop: newer
  - restart: n5
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - until: {leader: n5}
  - until: {node: [n2, n3, n4], last_index: 5}
  - say: >
      You crash, and n5 wins the election because its entry 4 is from a later term. It overwrites x = 5 on every running
      server.
  - get: x
    via: n5
  - run: 10ms
  - note: The client has received a response.
