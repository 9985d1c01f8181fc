# As soon as a server becomes a voter, it counts toward the quorum size, whether or not it can help reach a quorum. A
# new server with an empty log can't help. So it joins as a non-voter, and the leader refuses to promote it until it has
# caught up.
name: early-promotion
about: >
  A new server isn't promoted to voter until it has caught up. It joins and is then isolated while clients write. The
  leader rejects a premature promotion, but a later attempt succeeds.
paper: "Raft section 6 (new servers join as non-voting members); dissertation section 4.2.1 (catching up new servers)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one, voters: 3}
    as: chief
  - put: 30
    via: chief
  - join: {count: 1, voter: false}
    as: new
  - isolate: new
  - put: 30
    via: chief

  # It's too early. The server is missing half of the log, and could take a long time to catch up.
  - change: {new: voter}
    wait: false
  - run: 1s
    throughout: {leader: chief, voters: 3}

  - heal: all
  - promote: new
    retry: 10s
  - until: {voters: 4, converged: true}

  # With a follower down, the quorum now depends on the new voter.
  - crash: follower:1
  - put: 10
    via: chief

expect:
  - {leader: chief}
  - {acked: present}
