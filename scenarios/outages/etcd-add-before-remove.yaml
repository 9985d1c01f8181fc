# One of three members was dead. A replacement was added before the dead member was removed, and it failed too. That
# left two of four members, one short of a majority, so neither dead member could be removed. Since then, etcd's FAQ has
# said to remove the dead member first. etcd 3.4 rejects the addition with 'unhealthy cluster'.
# Prevent it: raftsim run outages/etcd-add-before-remove -set='steps.4={remove: dead}'
# Source: https://github.com/etcd-io/etcd/issues/6103 and https://github.com/etcd-io/etcd/issues/6114
name: etcd-add-before-remove
about: >
  A dead server is replaced in the wrong order, and the cluster loses quorum. Adding a fourth voter raises the quorum
  size from two to three. When that voter also fails, no member can be removed.
paper: "etcd issues 6103 and 6114; etcd's FAQ on replacing a member"

cluster: {nodes: 3}
needs: [join_while_degraded]

steps:
  - until: {leader: one}
  - put: 10
  - crash: follower:1
    as: dead
  - run: 1s
  - join: 1
    as: fresh
  - wipe: fresh
  - run: 20s

  # The first dead server eventually comes back, so the change can be undone.
  - restart: dead
  - until: {leader: one}
  - remove: fresh
    retry: 10s
  - until: {converged: true}

expect: {acked: present}
