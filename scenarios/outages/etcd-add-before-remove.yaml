# One of three members was dead. Its replacement was added before it was removed, and did not work. Now two of four
# members were left, one less than a majority, so neither of the dead could be removed. etcd's FAQ says since then:
# remove the dead member first. etcd 3.4 refuses the addition: 'unhealthy cluster'.
# Prevent it: raftsim run outages/etcd-add-before-remove -set='steps.4={remove: dead}'
# Source: https://github.com/etcd-io/etcd/issues/6103 and https://github.com/etcd-io/etcd/issues/6114
name: etcd-add-before-remove
about: >
  A dead server is replaced in the wrong order, and the cluster loses its quorum. A fourth voter raises the majority
  from two to three. When it fails too, no member can be removed any more.
paper: "etcd issues 6103 and 6114; etcd's FAQ on replacing a member"

cluster: {nodes: 3}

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

  # The first dead server comes back after all, and the change can be undone.
  - restart: dead
  - until: {leader: one}
  - remove: fresh
    retry: 10s
  - until: {converged: true}

expect: {acked: present}
