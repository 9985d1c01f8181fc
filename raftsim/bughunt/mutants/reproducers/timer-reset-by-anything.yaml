# n3 is missing a committed entry, so it can't be elected. But its clock runs fast, so it requests n2's vote over and
# over.
name: timer-reset-by-anything
about: A server's frequent, rejected vote requests don't prevent the other server from campaigning.
paper: "Raft section 5.2: only the leader's messages or granting a vote reset a follower's timer"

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
