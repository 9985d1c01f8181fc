# All pods of a cluster were deleted at once, and came back with their disks and with new addresses. Every server asked
# for votes at addresses that nobody had any more. An operator tells them where the others are, or `retry_join` does it
# at every start, with names that DNS knows. In Consul 1.7 all servers must be told at once: a leader of two removes
# the other one for its new address, and has no majority then.
# Prevent it: raftsim run outages/k8s-new-addresses -set=cluster.retry_join=true
# Source: https://github.com/hashicorp/consul/issues/1580 and https://github.com/hashicorp/consul/issues/10678
name: k8s-new-addresses
about: >
  All servers are rescheduled at once and get new addresses, and none finds another one. Each has its disk and its id,
  but only the old addresses of the others.
paper: "Consul issues 1580 and 10678"

cluster: {nodes: 3, raft_protocol: 3, retry_join: false}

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
