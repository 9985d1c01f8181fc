# The leader n1's disk hangs during a client write, and n2 is elected. Then the disk recovers. n1 is no longer the
# leader, so it must not append an entry with term 2.
name: late-stamp
about: A leader that's deposed while a request waits for its disk doesn't create an entry in the new term.
paper: "Raft section 5.4: a leader creates at most one entry at an index in a term"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - disk: {node: n1, stall: forever}
  - put: {count: 2, keys: 2, clients: 2}
    via: n1
    wait: false
  - run: 50ms
  - clock: {node: n2, jump: 2s}
  - until: {leader: n2}
  - run: 50ms
  - isolate: n1
  - disk: {node: n1, repair: true}
  - run: 50ms
  - put: 3
    via: n2
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
