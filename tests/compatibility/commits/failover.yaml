name: failover
about: A leader crashes and rejoins. Its trace is stored with a .parts file.
cluster: {nodes: 3}
steps:
  - until: {leader: one}
  - put: 2
  - crash: leader
    as: old
  - until: {leader: one, not: [old]}
  - restart: old
  - until: {converged: true}
