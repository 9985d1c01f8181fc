# A network is renumbered, and every server gets a new address. If all the addresses change overnight, the servers can't
# find each other. They know only the old addresses, so they need a list of the new ones (retry_join) or a handwritten
# file. If the servers move one at a time, no intervention is needed. In Raft protocol 3, a server is identified by its
# ID, so it announces its new address and the leader updates the configuration.
name: all-ips-changed
about: >
  Every server moves to a new address, one at a time, and the cluster stays available. Each comes back with its data and
  announces its new address. By the end, none of the old addresses remain in the configuration.
paper: "hashicorp/nomad issues 2076, 11349 and 12926; hashicorp/consul issue 457"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], raft_protocol: 3}
needs: [moved_server_keeps_vote]

steps:
  - until: {leader: one, voters: 3}
  - put: 10
  - readdress: n1
  - operator: {node: n1, get: /v1/operator/raft/configuration}
    body: {Servers: [{Address: "${n1.address}", Voter: true}]}
    retry: 20s
  - readdress: n2
  - operator: {node: n1, get: /v1/operator/raft/configuration}
    body: {Servers: [{Address: "${n2.address}", Voter: true}]}
    retry: 20s
  - readdress: n3
  - operator: {node: n1, get: /v1/operator/raft/configuration}
    body: {Servers: [{Address: "${n3.address}", Voter: true}]}
    retry: 20s
  - put: 10
  - until: {converged: true}

expect:
  - {voters: 3}
  - {acked: present}
