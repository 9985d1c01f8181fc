# n1 and n2 have an entry that n3 is missing. n2 is wiped, and n1 is down. If n2 assumed that it was bootstrapping a new
# cluster, it would vote for n3.
name: wiped-server-founds
about: A server with an empty disk doesn't act as an initial server if the other servers have seen it before.
paper: "Raft Figure 2 (persistent state)"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - isolate: n3
  - put: 1
    via: n1
  - wipe: n2
  - restart: n2
  - crash: n1
  - heal: all
  - run: 5s
    throughout: {leader: none}
  - restart: n1
  - until: {converged: true, voters: 3}
    within: 20s

expect:
  - {acked: present}
