# Two of the three servers are down. The third can't tell whether the other two are still serving clients elsewhere, so
# it rejects all writes and membership changes, even the removal of the dead servers. That isn't a bug. It's the
# guarantee that consensus provides. Restarting either server with its data restores the majority.
name: lost-quorum
about: >
  Two of three servers crash, and the cluster can't elect a leader. One of them restarts with its data, and the cluster
  recovers with every acknowledged write. Then the server that's still down is removed.
paper: "Raft sections 5.2 (leader election) and 5.4 (safety)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    within: 5s
  - put: 10

  # Kill a follower and the leader. Every acknowledged write is on at least one of any two servers.
  - crash: follower
    as: first
  - crash: leader
    as: second
  - run: 5s
    throughout: {leader: none}

  - restart: first
  - until: {leader: one, voters: 3}
    within: 5s
  - put: 10

  # Remove the dead server while there's a majority. With three voters, quorum can't survive another failure.
  - remove: second
  - until: {leader: one, voters: 2}
    within: 5s

expect:
  - {acked: present}
