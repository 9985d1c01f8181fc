# A rolling upgrade replaces one server at a time, so the cluster runs two versions for a while. An old server can
# ignore unknown fields in a message, but it can't ignore a log entry, or its state would diverge. Variable locks were
# added in peer protocol 7, so they're rejected until every server supports that version. You can roll back any step of
# the upgrade until the first lock is taken. After that, an old server that finds a lock in its log exits with an error.
# With the bug: raftsim run mixed-versions -mutant=newest-is-enough
name: mixed-versions
about: >
  Three servers are upgraded one at a time under load, and one is rolled back and upgraded again. The new feature is
  rejected until the last server is upgraded. Once it has been used, a server with the old version can't start.
paper: "etcd's cluster version and downgrade guide; Nomad's ServersMeetMinimumVersion; Raft section 5.3 (same log, same state)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], peer_protocol: 6}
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
    peer_protocol: 7
  - until: {converged: true}
  - operator: {node: first, put: /v1/var/job?lock-acquire, send: {}}
    status: 500
    body: it takes peer protocol 7 on every server

  # Roll the server back, which is still safe at this point.
  - stop: first
  - start: first
    peer_protocol: 6
  - until: {converged: true}

  - stop: first
  - start: first
    peer_protocol: 7
  - until: {converged: true}
  - stop: second
  - start: second
    peer_protocol: 7
  - until: {converged: true}
  - run: 500ms

  # Even an upgraded leader rejects locks while any server still runs the old version.
  - transfer: first
  - until: {leader: one, not: [chief]}
  - operator: {node: first, put: /v1/var/job?lock-acquire, send: {}}
    status: 500
    body: it takes peer protocol 7 on every server
  - stop: chief
  - start: chief
    peer_protocol: 7
  - until: {converged: true}

  - run: 500ms
  - operator: {put: /v1/var/job?lock-acquire, send: {}}
  - stop: second
  - restart: second
    peer_protocol: 6
    starts: false
  - restart: second
    peer_protocol: 7
  - until: {converged: true}

expect:
  - {client: app, acked: "> 30"}
  - {voters: 3}
  - {linearizable: true}
  - {unavailable: {client: app, max: 2s}}
