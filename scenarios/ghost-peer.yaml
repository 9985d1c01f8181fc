# A machine was decommissioned long ago, but it's still a voter in the Raft configuration. It counts toward the quorum
# size without ever voting. Consul and Nomad users have reported this since the earliest versions. Two endpoints address
# it: one lists the servers in the configuration, and the other removes a server.
name: ghost-peer
about: >
  A dead server stays in the Raft configuration until an operator removes it. A four-server cluster with one dead server
  can't tolerate another failure. Once the server is removed by ID, the cluster survives the next failure.
paper: "hashicorp/nomad issues 1756 and 1925, hashicorp/consul issue 2312; Raft section 6"

cluster: {nodes: 4, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one, voters: 4}
  - put: 10
  - power_off: follower:1
    as: ghost
  - wipe: ghost

  # After a restart, the other servers no longer know the dead server's name, but it's still listed as a voter.
  - crash: {others: ghost}
    as: rest
  - restart: rest
  - until: {leader: one}
    within: 5s
  - operator: {node: leader, get: /v1/operator/raft/configuration}
    status: 200
    body: {Servers: [{Node: (unknown), Voter: true}]}
  - operator: {node: leader, delete: "/v1/operator/raft/peer?id=${ghost}"}
    status: 200
  - until: {voters: 3}

  # Removing it a second time fails.
  - operator: {node: leader, delete: "/v1/operator/raft/peer?id=${ghost}"}
    status: 500
    body: "was not found in the Raft configuration"

  # Verify the removal. With four voters, the two remaining servers wouldn't be a majority.
  - crash: leader
    as: second
  - until: {leader: one}
    within: 5s
  - put: 10
  - restart: second
  - until: {converged: true}

expect: {acked: present}
