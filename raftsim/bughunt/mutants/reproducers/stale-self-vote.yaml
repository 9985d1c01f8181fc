# A single server's disk hangs while it's writing the server's vote for itself. The next election starts with a new
# vote. The disk finishes writing the old vote first, and that write must not count.
name: stale-self-vote
about: A candidate counts its own vote only once the vote for the current term is durable.
paper: "Raft section 5.2 and Figure 2 (votedFor is durable)"

cluster: {nodes: 1, election: [500ms, 1s]}

steps:
  - until: {leader: n1}
  - crash: n1
  - disk: {node: n1, stall: forever}
  - restart: n1
  - until: {node: n1, term: ">= 3"}
  - disk: {node: n1, repair: true}
  - until: {leader: n1}
  - put: 1

expect:
  - {acked: present}
