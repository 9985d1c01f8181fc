schema: raftsim.swarm-plan/1
tier: agent
seed: 2611198286
storm_s: 8.594
setup:
  bootstrap: by_hand
  raft_protocol: 3
  cluster_id: true
  join_limit: start_join
  minority: crash
  calm_start: true
  final_bootstrap: true
  fast_first_election: true
  drill: {action: rebuild, fresh_backup: true}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2804279867, interval_s: 1.06, timeout_s: 3.0, lifetime: 4, burst: 3, alertness: 1.0, value_bytes: 40000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 893326601, interval_s: 1.25, timeout_s: 1.0, lifetime: 0, burst: 1, alertness: 0.2, value_bytes: 0, session: false}}
  - {step: 12, at_s: 2.5, replace_disk: {server: leader, down_s: 4.0}}
  - {step: 14, at_s: 2.5, pause: {servers: leader, for_s: 8.594, trigger: change}}
  - {step: 16, at_s: 2.5, power_off: {servers: all, for_s: 8.594, trigger: lost_disk, delay_s: 0.0}}
  - {step: 17, at_s: 2.5, power_off: {servers: leader, for_s: 8.594, trigger: lost_disk, delay_s: 0.0}}
  - {step: 18, at_s: 2.5, cut: {servers: subject, for_s: 8.594, trigger: rollback, peers: all, direction: both, delay_s: 0.0013}}
  - {step: 19, at_s: 2.5, cut: {servers: all, for_s: 2.0, trigger: joint_commit, peers: servers, direction: in, delay_s: 0.0011}}
  - {step: 20, at_s: 2.5, pause: {servers: subject, for_s: 0.4, trigger: snapshot, delay_s: 0.0023}}
  - {step: 13, at_s: 8.5, start_old_disk: {count: 1}}
  - {step: 15, at_s: 8.5, stall_disk: {servers: majority, for_s: 8.594, trigger: change}}
