# n3 needs a snapshot, and its link is slow. Clients keep writing, so the leader saves a newer snapshot every few
# entries. It must still finish sending one of them.
name: transfer-never-finished
about: A follower catches up over a slow link while the other servers keep writing and taking snapshots.
paper: "Raft section 7; dissertation section 5.1.2 (when to take snapshots)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0, snapshot_chunk_bytes: 200}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - isolate: n3
  - put: {count: 40, keys: 20}
    via: n1
  - heal: all
  - link: {from: n1, to: n3, delay: 15ms}
  - put: {count: 500, keys: 20}
    via: n1
    wait: false
  - until: {node: n3, applied: ">= 30"}
    within: 1s

expect:
  - {acked: present}
