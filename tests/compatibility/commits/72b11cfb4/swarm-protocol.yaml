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
  - {step: 18, at_s: 0.124, isolate: {server: subject, trigger: truncation, delay_s: 0.0188}}
  - {step: 19, at_s: 0.459, pause: {server: subject, trigger: snapshot, delay_s: 0.0153}}
  - {step: 17, at_s: 0.659, transfer: {server: leader, peer: n5, trigger: step_down}}
  - {step: 21, at_s: 0.84, isolate: {server: subject, trigger: change_commit}}
  - {step: 22, at_s: 1.058, pause: {server: leader, trigger: self_removal, delay_s: 0.0199}}
  - {step: 1, at_s: 1.212, save: {server: n4}}
  - {step: 12, at_s: 1.376, transfer: {server: leader, peer: n1, trigger: joint}}
  - {step: 14, at_s: 1.48, isolate: {server: subject, trigger: vote}}
  - {step: 16, at_s: 1.805, transfer: {server: leader, peer: subject, trigger: election}}
  - {step: 23, at_s: 1.856, isolate: {server: subject, trigger: short_term}}
  - {step: 2, at_s: 2.032, repair: {}}
  - {step: 3, at_s: 2.132, save: {server: n4}}
  - {step: 20, at_s: 2.165, isolate: {server: subject, trigger: lost_disk, delay_s: 0.0086}}
  - {step: 15, at_s: 2.564, isolate: {server: subject, trigger: vote}}
  - {step: 4, at_s: 2.662, repair: {}}
  - {step: 5, at_s: 2.673, repair: {}}
  - {step: 6, at_s: 2.673, save: {server: n3}}
  - {step: 13, at_s: 3.951, isolate: {server: subject, trigger: joint}}
  - {step: 7, at_s: 4.093, repair: {}}
  - {step: 8, at_s: 5.0, lose_disks_in_change: {}}
  - {step: 9, at_s: 5.0, slow_failover: {}}
  - {step: 10, at_s: 5.0, diverge_logs: {}}
  - {step: 11, at_s: 5.0, reject_appends: {}}
  - {step: 24, at_s: 5.0, replace_leader: {}}
  - {step: 25, at_s: 5.0, expire_lease: {}}
