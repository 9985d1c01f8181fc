# Any server can serve a read immediately from its local state. The result may be out of date, and an isolated server
# can't tell by how much. A client must therefore opt in to such reads with `?stale`. Any other read waits for a leader,
# or fails with an error saying that there isn't one.
name: stale-read
about: >
  An isolated follower serves an old value to stale reads and rejects all other reads. A variable changes while the
  follower is isolated. Soon after the partition heals, the follower has the new value.
paper: "Raft section 8 (reads without a leader may be stale); Nomad's consistency modes"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    as: chief
  - operator: {node: chief, put: /v1/var/lamp, send: {Path: lamp, Items: {colour: green}}}
  - until: {converged: true}
  - isolate: follower:1
    as: remote
  - operator: {node: chief, put: /v1/var/lamp, send: {Path: lamp, Items: {colour: red}}}

  - operator: {node: remote, get: /v1/var/lamp?stale}
    body: {Items: {colour: green}}
  - operator: {node: remote, get: /v1/var/lamp}
    status: 500
    body: No cluster leader
    retry: 10s

  - heal: all
  - operator: {node: remote, get: /v1/var/lamp?stale}
    body: {Items: {colour: red}}
    retry: 5s

expect: {converged: true}
