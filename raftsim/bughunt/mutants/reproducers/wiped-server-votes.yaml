# n1 and n2 have an entry that n3 is missing. n2 is wiped, and n1 is down. n2 and n3 are nominally a majority, but
# neither has the entry, so they must not elect a leader.
name: wiped-server-votes
about: A lagging server can't be elected with a wiped server's vote.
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
