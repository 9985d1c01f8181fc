# An operator restores a snapshot while clients keep writing. The saved state replaces the current state at the same log
# index on every server, so no server ever serves a mix of the two. Writes made since the snapshot are discarded, which
# is the point of a restore.
name: restore-under-load
about: >
  An operator restores a snapshot while clients write, and all servers switch to it at the same point. A server that was
  down during the restore ends up with the same state.
paper: "Nomad's operator snapshot restore; Raft section 7 (log compaction)"

cluster: {nodes: 3}
clients:
  - {name: app, count: 3, keys: 3, rate: 60/s}

steps:
  - until: {leader: one}
  - put: 20
  - save: backup
  - put: 20
  - crash: follower:1
    as: away
  - run: 1s
  - restore: backup
  - run: 1s
  - restart: away
  - put: 20
  - until: {converged: true}

expect: {acked: present}
