# All of a cluster's pods were deleted at once, and came back with their disks but with new addresses. Every server sent
# its vote requests to addresses that were no longer in use. An operator has to tell the servers where the others are,
# or `retry_join` can do it at every startup using DNS names. In Consul 1.7, all servers must be updated together.
# Otherwise, a leader elected by two servers removes the other one because its address changed, and loses its majority.
# Prevent it: raftsim run outages/k8s-new-addresses -set=cluster.retry_join=true
# Source: https://github.com/hashicorp/consul/issues/1580 and https://github.com/hashicorp/consul/issues/10678
name: k8s-new-addresses
about: >
  All servers are rescheduled at once with new addresses and can't find each other. Each still has its disk and its ID,
  but knows only the other servers' old addresses.
paper: "Consul issues 1580 and 10678"

cluster: {nodes: 3, raft_protocol: 3, retry_join: false}
needs: [join_finds_moved_servers]

steps:
  - until: {leader: one}
  - put: 10
  - crash: all
  - readdress: all
  - run: 20s

  - operator: {node: n1, put: "/v1/agent/join?address=${n2.address}"}
  - until: {leader: one}
    as: new
  - operator: {node: n3, put: "/v1/agent/join?address=${new.address}"}
  - until: {voters: 3, converged: true}
    within: 20s

expect: {acked: present}
