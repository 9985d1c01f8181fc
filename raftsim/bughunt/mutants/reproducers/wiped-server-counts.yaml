# n2 is wiped and copies the log again, while n3 receives no entries. n1's new entry is on its own disk and on a disk
# that has no vote, so the entry isn't committed until n3 has it.
name: wiped-server-counts
about: A wiped server's acknowledgments don't count toward a majority.
paper: "Raft Figure 2 (persistent state); section 5.3: an entry is committed once it is on a majority of the servers"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - hold: {kind: append, from: n1, to: n3}
    as: unsent
  - wipe: n2
  - restart: n2
  - put: 1
    via: n1
    wait: false
  - until: {node: n2, last_index: 3}
  - run: 50ms
    throughout: {node: n1, committed: 2}
  - deliver: unsent
  - until: {converged: true, voters: 3}
    within: 20s

expect:
  - {acked: present}
