# n3 lacks a committed entry, so it cannot be elected. But its clock is fast, and it asks n2 for its vote again and
# again.
name: timer-reset-by-anything
about: A server that asks often and is refused does not keep the other one from standing for election.
paper: "Raft section 5.2: a follower waits for its leader, or for a candidate to which it gives its vote"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n3
  - put: 1
    via: n1
  - clock: {node: n3, rate: 3}
  - crash: n1
  - heal: all
  - until: {leader: n2}
    within: 10s

expect: {acked: present}
