# A leader without a majority accepts writes that it can never commit. When it rejoins, those entries are overwritten.
name: conflict
about: >
  Conflict and repair. An isolated leader has entries that no other server has, and the new leader overwrites them.
paper: "Raft section 5.3 (repairing inconsistent logs)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: one}
    as: old
  - say: "{old} is the leader of five servers."
  - put: x=5
    via: old
  - until: {converged: true}
  - say: All five logs are identical.
  - isolate: old
  - put: x=6
    via: old
    wait: false
  - run: 50ms
  - say: "{old} is now isolated, but it doesn't know that yet. It accepts one more write and appends it to its log."
  - ask: Will this write be committed?
  - note: "{old} is only one of five. It can't reach a majority, so the write is never acknowledged."
  - until: {leader: one, not: [old]}
    within: 5s
    as: next
  - say: No. The other four elect {next}. Two servers now think they're the leader, but only one has a majority.
  - put: x=8
    via: next
  - say: The new leader commits another write. Its log and {old}'s log now differ at the same index.
  - ask: The network heals. Whose entry survives?
  - heal: all
  - until: {converged: true}
    within: 5s
  - say: >
      The one from the newer term. {next} finds the last entry that both logs share and replaces everything after it.
      The discarded write was never acknowledged.
  - note: A leader never overwrites its own log. Only followers discard entries.

expect:
  - {acked: present}
