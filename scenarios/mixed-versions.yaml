# A rolling upgrade replaces one server at a time, so the cluster runs two versions for a while. Either version can
# lead, and you can roll a server back until the cluster has stored something that only the new version can read.
name: mixed-versions
about: >
  Three servers are upgraded one at a time under load, and one is rolled back and upgraded again. The cluster keeps
  serving under a leader of either version.
paper: "etcd's cluster version and downgrade guide; Nomad's ServersMeetMinimumVersion; Raft section 5.3 (same log, same state)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], peer_protocol: 10}
clients:
  - {name: app, count: 3, keys: 4, rate: 50/s}

steps:
  - until: {leader: one}
    as: chief
  - until: {converged: true}
  - pick: follower:1
    as: first
  - pick: follower:2
    as: second
  - run: 500ms

  - stop: first
  - start: first
    peer_protocol: 11
  - until: {converged: true}

  # Roll the server back, and upgrade it again.
  - stop: first
  - start: first
    peer_protocol: 10
  - until: {converged: true}
  - stop: first
  - start: first
    peer_protocol: 11
  - until: {converged: true}

  - stop: second
  - start: second
    peer_protocol: 11
  - until: {converged: true}
  - run: 500ms

  # Upgrade the leader last, after it has handed over.
  - transfer: first
  - until: {leader: one, not: [chief]}
  - run: 500ms
  - stop: chief
  - start: chief
    peer_protocol: 11
  - until: {converged: true}

expect:
  - {client: app, acked: "> 30"}
  - {voters: 3}
  - {linearizable: true}
  - {unavailable: {client: app, max: 2s}}
