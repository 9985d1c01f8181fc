# A snapshot is sent in chunks, and a large one takes long enough that the sender or the receiver may crash partway
# through. A partial snapshot is useless, so it's discarded and the transfer starts over.
# With the bug: raftsim run snapshot-interrupted -mutant=chunk-never-sent-again
name: snapshot-interrupted
about: >
  An interrupted snapshot transfer is discarded and starts over. A follower crashes while receiving a snapshot, and then
  the leader crashes too. The new leader sends its own snapshot from the beginning, and the follower ends up with the
  same state as the other servers.
paper: "Raft section 7, Figure 13 (chunks and their offsets); atomix and camunda on mixing snapshots from two leaders"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 20, trailing_entries: 0, snapshot_chunk_bytes: 300}

steps:
  - until: {leader: one}
    as: old
  - crash: follower:1
    as: away
  - put: {count: 60, keys: 20, clients: 5}
    via: old

  # Deliver the first chunk, hold back the second, and kill the follower.
  - hold: {kind: install, to: away, index: ">= 0"}
    as: parts
  - restart: away
  - until: {held: parts}
  - deliver: parts
    count: 1
  - until: {held: parts}
  - crash: away
  - restart: away
  - until: {held: {parts: 2}}
  - crash: old
  - drop: parts

  - until: {leader: one, not: [old]}
    within: 10s
  - restart: old
  - until: {converged: true}
    within: 10s
  - put: 10

expect:
  - {voters: 3}
  - {acked: present}
