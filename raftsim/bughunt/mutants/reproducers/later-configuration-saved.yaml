# While a follower is isolated, the other servers commit writes and remove a server. When the follower rejoins, it
# receives all the entries at once but applies them one at a time. Each of its snapshots must contain the configuration
# that was in effect at the snapshot's index.
name: later-configuration-saved
about: A server that's catching up takes snapshots with the right configuration for their index.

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
