schema: raftsim.swarm-plan/1
tier: protocol
seed: 1
storm_s: 5.0
setup:
  servers: 5
  raft_protocol: 3
  min_up_s: 0.2
  snapshot_threshold_entries: 30
  trailing_entries: 15
  snapshot_chunk_bytes: 50
  apply_batch_entries: 1
  max_command_bytes: 2000
  delay: jittery
  loss: 0.02
  sync_max_s: 0.02
  save_max_s: 0.5
  clients: 4
  open_loop: true
  sessions: false
  keys: 2
  deletes: true
steps:
  - {step: 1, at_s: 1.212, save: {server: n4}}
  - {step: 2, at_s: 2.032, repair: {}}
  - {step: 3, at_s: 2.132, save: {server: n4}}
  - {step: 4, at_s: 2.662, repair: {}}
  - {step: 5, at_s: 2.673, repair: {}}
  - {step: 6, at_s: 2.673, save: {server: n3}}
  - {step: 7, at_s: 4.093, repair: {}}
  - {step: 8, at_s: 5.0, lose_disks_in_change: {}}
  - {step: 9, at_s: 5.0, slow_failover: {}}
  - {step: 10, at_s: 5.0, diverge_logs: {}}
  - {step: 11, at_s: 5.0, reject_appends: {}}
