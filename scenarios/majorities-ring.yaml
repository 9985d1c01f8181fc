# Five servers form a ring, and each can reach only its two neighbors. Every server therefore sees a majority, but no
# two see the same one. A leader can commit with its neighbors. The other two servers receive no heartbeats and request
# votes, but their neighbors are still in contact with the leader and reject them.
# With the bug: raftsim run majorities-ring -mutant=force-without-a-word
name: majorities-ring
about: >
  Each of five servers sees a different majority, but the cluster keeps a stable leader. The leader commits writes with
  its two neighbors, and the servers that can't reach it don't disrupt it. When the links heal, all servers converge.
paper: "Jepsen's majorities-ring; Raft dissertation section 4.2.3 (a server in contact with a leader doesn't vote)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s], prevote: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
  - put: 10

  - partition: [[n1, n2], [n2, n3], [n3, n4], [n4, n5], [n5, n1]]
  - run: 3s
  - until: {leader: one}
    as: chief
  - put: 10
    via: chief
  - run: 3s
    throughout: {leader: chief, term: unchanged}

  - heal: all
  - until: {converged: true}

expect:
  - {leader: chief, voters: 5}
  - {acked: present}
