# A server comes back with an empty disk, so its votes and the entries that it acknowledged are gone. If it could vote
# right away, a candidate that's missing an acknowledged write could win, and the write would be lost.
# With the bug: raftsim run wiped-server -mutant=wiped-server-votes
name: wiped-server
about: >
  A server that has lost its disk can't vote until it has caught up. Two of the three servers have a write, and then one
  of them is wiped and the other goes down. The wiped server and the lagging server are nominally a majority, but no
  leader is elected until the server with the data returns.
paper: "Raft Figure 2 (persistent state); etcd issue 3504: an ID must be used only once"

cluster: {nodes: 3, election: [500ms, 1s]}
needs: [wiped_server_loses_vote]

steps:
  - until: {leader: one, voters: 3}
    as: memory
  - until: {converged: true}
  - isolate: follower:1
    as: behind
  - put: 10
    via: memory

  - wipe: follower:1
    as: wiped
  - crash: memory
  # Until its connection times out, the old leader's kernel would still deliver the entries to the lagging server.
  - run: 6s
  - restart: wiped
  - heal: all
  - run: 10s
    throughout: {leader: none}

  # Once the server with the data is back, it's elected. It demotes the wiped server, then promotes it again once its
  # new disk is up to date. Those are entries 14 and 15, and the state between them is too brief for a live run to see.
  - restart: memory
  - until: {converged: true, voters: 3, committed: ">= 15"}
    within: 40s

  # With the other follower down, the quorum now depends on the wiped server's vote.
  - crash: behind
  - put: 10
    via: leader
  - restart: behind
  - until: {converged: true, voters: 3}

expect:
  - {acked: present}
