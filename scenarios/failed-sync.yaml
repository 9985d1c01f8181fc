# After a failed sync, the operating system may discard the unwritten data and report success for the next sync. Three
# databases were found to mishandle this in 2018. A server therefore never retries a failed sync. It no longer knows
# what's on its disk, so it stops. After a restart, it reads whatever is actually in the log.
# With the bug: raftsim run failed-sync -mutant=sync-error-swallowed
name: failed-sync
about: >
  A server stops after a failed sync instead of trusting its disk. The leader's sync fails first, and it restarts from
  its disk as a follower. Then another sync fails, and it stops again. No acknowledged write is lost.
paper: "Rebello et al., Can Applications Recover from fsync Failures?, USENIX ATC 2020; PostgreSQL's fsyncgate, 2018"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    as: old
  - put: 10

  - disk: {node: old, fail: sync}
  - put: {count: 20, clients: 2}
    wait: false
  - until: {leader: one, not: [old]}
    within: 5s
    as: new
  - disk: {node: old, repair: true}
  - restart: old
  - until: {converged: true}

  - disk: {node: old, fail: sync}
  - put: 10
    via: new
  - disk: {node: old, repair: true}
  - restart: old
  - until: {converged: true}

expect:
  - {leader: new, voters: 3}
  - {acked: present}
