schema: raftsim.swarm-plan/1
tier: protocol
seed: 326
storm_s: 5.0
setup:
  servers: 5
  min_up_s: 0.2
  min_down_s: 0.2
  pre_vote: false
  check_quorum: false
  fast_failover: false
  clock_drift: 1
  max_uncommitted_bytes: 600
  snapshot_threshold_entries: 1000
  trailing_entries: 2
  snapshot_chunk_bytes: 150
  max_command_bytes: 2000
  delay: wan
  loss: 0.2
  disk_form: bytes
  sync_max_s: 0.02
  save_max_s: 0.5
  clients: 2
  requests_per_s: 36
  open_loop: true
  answer_timeout_s: 0.05
  patience_s: 0.2
steps:
  - {step: 33, at_s: 0.457, fail_snapshot: {server: n5}}
  - {step: 31, at_s: 0.471, fail_snapshot: {server: n3}}
  - {step: 20, at_s: 0.5, regrow: {voters: 3}}
  - {step: 34, at_s: 0.565, fail_snapshot: {server: n6}}
  - {step: 30, at_s: 0.856, fail_snapshot: {server: n2}}
  - {step: 21, at_s: 1.0, regrow: {voters: 3}}
  - {step: 29, at_s: 1.169, fail_snapshot: {server: n1}}
  - {step: 1, at_s: 1.201, add: {name: n6}}
  - {step: 2, at_s: 1.201, change: {server: n3, changes: {n6: learner}}}
  - {step: 22, at_s: 1.5, regrow: {voters: 3}}
  - {step: 3, at_s: 1.601, kill_permanently: {}}
  - {step: 4, at_s: 1.601, repair: {}}
  - {step: 5, at_s: 1.711, repair: {}}
  - {step: 23, at_s: 2.0, regrow: {voters: 3}}
  - {step: 6, at_s: 2.111, kill_permanently: {}}
  - {step: 7, at_s: 2.111, power_off: {server: n6}}
  - {step: 32, at_s: 2.327, fail_snapshot: {server: n4}}
  - {step: 24, at_s: 2.5, regrow: {voters: 3}}
  - {step: 25, at_s: 3.0, regrow: {voters: 3}}
  - {step: 8, at_s: 3.022, change: {server: n5, changes: {n1: learner}}}
  - {step: 9, at_s: 3.122, power_off: {server: n3}}
  - {step: 10, at_s: 3.132, repair: {}}
  - {step: 26, at_s: 3.5, regrow: {voters: 3}}
  - {step: 27, at_s: 4.0, regrow: {voters: 3}}
  - {step: 11, at_s: 4.233, repair: {}}
  - {step: 12, at_s: 4.335, repair: {}}
  - {step: 13, at_s: 4.755, change: {server: n1, changes: {n6: learner}}}
  - {step: 14, at_s: 5.0, remove_healthy_voters: {}}
  - {step: 15, at_s: 5.0, slow_failover: {}}
  - {step: 16, at_s: 5.0, stale_data: {}}
  - {step: 17, at_s: 5.0, diverge_logs: {}}
  - {step: 18, at_s: 5.0, reject_appends: {}}
  - {step: 19, at_s: 5.0, lose_majority: {}}
  - {step: 28, at_s: 5.0, replace_leader: {}}
  - {step: 35, at_s: 5.0, strain_disks: {}}
  - {step: 36, at_s: 5.0, expire_lease: {}}
