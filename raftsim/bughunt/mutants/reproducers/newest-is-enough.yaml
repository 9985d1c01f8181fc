# One of the three servers runs the new version, and a client sends a command that only the new version understands.
name: newest-is-enough
about: A client requests a lock in the middle of an upgrade.
paper: "etcd's cluster version; Raft section 5.3 (identical logs produce identical states)"

cluster: {nodes: 3, peer_protocol: 6}

steps:
  - until: {converged: true}
  - stop: follower
    as: new
  - start: new
    peer_protocol: 7
  # Replicating a write shows that the server has reconnected. Until then, its vote requests would be lost.
  - put: 1
  - until: {converged: true}
  - transfer: new
  - until: {leader: new}
  - operator: {put: /v1/var/job?lock-acquire, send: {}}
    status: 500
    body: it takes peer protocol 7 on every server
  - until: {converged: true}

expect:
  - {voters: 3}
