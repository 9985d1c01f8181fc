# After being rescheduled, servers come up at new addresses, some of which used to belong to other servers. A cluster
# that identified its members by address would confuse them and remove a healthy server. In Raft protocol 3, a server is
# identified by its ID, regardless of its address.
name: addresses-reused
about: >
  Three servers swap addresses, and each keeps its place in the cluster. Then one server takes the address of a stopped
  server, which later restarts at a new address.
paper: "hashicorp/consul issues 1580 and 10678: every server in a cluster gets a new address"

cluster: {nodes: 3, raft_protocol: 3}
needs: [moved_server_keeps_vote]

steps:
  - until: {leader: one, voters: 3}
  - put: 10
  - readdress: {n1: n2.address, n2: n3.address, n3: n1.address}
  - until: {leader: one, converged: true}
    within: 20s
  - run: 10s
  - check: {voters: 3}

  - crash: follower:1
    as: away
  - readdress: {"follower:1": away.address}
  - run: 10s
  - readdress: away
  - put: 10
  - until: {converged: true}
    within: 20s

expect:
  - {voters: 3}
  - {acked: present}
