# A clogged link doesn't lose messages. It delivers them late and all at once, including votes from finished elections
# and heartbeats from former leaders. Servers must recognize old messages by their terms and indexes, not by when they
# arrive.
# With the bug: raftsim run clogged-links -mutant=match-goes-back
name: clogged-links
about: >
  Messages that were stuck for seconds arrive all at once and are recognized as stale. The links between five servers
  clog one by one and clear in a different order. Writes continue, and the servers converge once the last link clears.
paper: "Raft section 5.1 (terms detect obsolete information); FoundationDB's clogging of simulated networks"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
  - put: {count: 20, clients: 2}
    wait: false
  - link: {from: leader, to: {others: leader}, clog: 3s}
  - run: 500ms
  - link: {from: n1, to: all, clog: 2s}
  - run: 500ms
  - link: {from: all, to: n2, clog: 700ms}
  - run: 500ms
  - link: {from: n3, to: all, clog: 1500ms}
  - run: 2s

  - until: {converged: true}
  - put: 10

expect:
  - {voters: 5}
  - {acked: present}
