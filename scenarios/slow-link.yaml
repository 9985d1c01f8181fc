# One follower has a low-bandwidth link. If the leader sent all entries at once, heartbeats would queue behind the
# Appends until the follower's election timer expired. The leader therefore keeps a window for each follower. It sends a
# limited number of Appends and then waits for replies.
name: slow-link
about: >
  A follower on a slow link doesn't hold up the cluster or start an election. Its link is limited to 16 kbit/s. Sixty
  writes commit at full speed through the other follower, and the slow one receives them all a little later.
paper: "Raft section 5.3 (a slow follower does not hold up the others); dissertation section 10.2.1 (pipelining)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
needs: [slow_appends_arrive]

steps:
  - until: {leader: one}
    as: chief
  - link: {from: chief, to: follower:1, bandwidth: 16kbit}
  - put: {count: 60, clients: 4}
    via: chief
    within: 3s
  - run: 2s
    throughout: {leader: chief, term: unchanged}
  - until: {converged: true}

expect:
  - {leader: chief}
  - {acked: present}
