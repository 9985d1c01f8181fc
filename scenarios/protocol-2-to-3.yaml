# In Raft protocol 2, a server is identified by its address. In protocol 3, it's identified by an ID, so its address can
# change. A server can't switch protocols, so you replace the old servers with new ones. The new servers join with their
# IDs, and the old ones are removed by address. For a while, the peer list has both kinds of server, and each is removed
# using its own protocol's identifier.
name: protocol-2-to-3
about: >
  A cluster moves from Raft protocol 2 to 3 without downtime by replacing its servers. Three new servers join while the
  old ones keep serving. Then the old servers are removed by address, with the leader last.
paper: "hashicorp/nomad issues 6344, 4349 and 12340 (IDs change in the middle of an upgrade)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], raft_protocol: 2}

steps:
  - until: {leader: one}
    as: old
  - put: 10
  - join: {count: 3, raft_protocol: 3}
    as: new
  - until: {voters: 6, converged: true}
  - operator: {get: /v1/operator/raft/configuration}
    body: {Servers: [{RaftProtocol: 2}, {RaftProtocol: 3}]}

  - remove: {others: [old, new]}
  # A protocol 2 server has no identifier other than its address.
  - operator: {delete: "/v1/operator/raft/peer?address=${old.address}"}
  - until: {leader: one, not: [old], voters: 3}
    within: 5s

  # The new leader uses protocol 3, which reports RaftProtocol as a string.
  - operator: {get: /v1/operator/raft/configuration}
    body: {Servers: [{RaftProtocol: "3"}]}
  - crash: {others: new}
  - put: 10

expect:
  - {voters: 3}
  - {acked: present}
