# While a follower is cut off, the others commit writes and remove a server. When it is back, it gets all of it at once
# and applies one entry at a time. Its snapshots hold the configuration that was in force at their index.
name: later-configuration-saved
about: A server that catches up takes snapshots with the configuration of their index.

cluster: {nodes: 4, election: [500ms, 1s]}
settings: {apply_batch_entries: 1, snapshot_threshold_entries: 5}

steps:
  - until: {leader: one}
    as: chief
  - until: {converged: true}
  - pick: follower:1
    as: behind
  - pick: follower:2
    as: leaving
  - isolate: behind
  - put: 10
    via: chief
  - change: {leaving: remove}
    via: chief
  - put: 2
    via: chief
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
