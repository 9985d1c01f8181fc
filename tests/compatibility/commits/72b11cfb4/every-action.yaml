schema: raftsim.swarm-plan/1
tier: agent
seed: 4
storm_s: 5
setup:
  bootstrap: by_hand
  raft_protocol: 3
  cluster_id: true
  acl: true
  updates_expect: true
  promotes_by_hand: true
  join_limit: retry_max
  minority: cut
  strangers: idle
  calm_start: true
  final_bootstrap: true
  fast_first_election: true
  drill: {action: degraded, fault: cut_leader, size: 60000, wait: detected, task: change, new_leader: false}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 3876244488, interval_s: 307.81, timeout_s: 1.0, lifetime: 0, burst: 1, alertness: 0.0, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 3352297143, interval_s: 1.78, timeout_s: 1.0, lifetime: 1, burst: 3, alertness: 0.5, value_bytes: 40000, session: true}}
  - {step: 3, at_s: 0.0, user: {kind: monitor, seed: 2281349048, interval_s: 2.35, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 4, at_s: 0.0, user: {kind: guest, seed: 2388710990, interval_s: 3.07, timeout_s: 8.0, lifetime: 1, burst: 1, alertness: 1.0, value_bytes: 0, session: false}}
  - {step: 5, at_s: 0.0, user: {kind: watch, seed: 1885592078, interval_s: 4.25, timeout_s: 20.0, lifetime: 5, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 6, at_s: 0.0, user: {kind: stream, seed: 132552798, interval_s: 2.03, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 7, at_s: 0.0, user: {kind: blocking, seed: 3931011829, interval_s: 4.41, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 8, at_s: 0.0, user: {kind: remote, seed: 2472408033, interval_s: 1.1, timeout_s: 3.0, lifetime: 5, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 9, at_s: 0.0, user: {kind: lock, seed: 1297075645, interval_s: 2.26, timeout_s: 20.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 10, at_s: 2.5, stop: {servers: leader, for_s: 2.0, trigger: install, delay_s: 0.0}}
  - {step: 11, at_s: 2.5, crash: {servers: leader, for_s: 0.01, trigger: failed_transfer, delay_s: 0.0}}
  - {step: 12, at_s: 2.5, pause: {servers: subject, for_s: 0.4, trigger: lost_disk, delay_s: 0.0025}}
  - {step: 13, at_s: 2.5, cut: {servers: leader, for_s: 0.4, trigger: joint_election, peers: clients, direction: in, delay_s: 0.0}}
  - {step: 14, at_s: 2.5, replace: {servers: any, joint: true}}
  - {step: 15, at_s: 2.5, stall_disk: {servers: follower, for_s: 8.0, trigger: narrowing}}
  - {step: 16, at_s: 2.5, back_up: {stale: false}}
  - {step: 17, at_s: 2.5, power_off: {servers: subject, for_s: 0.4, trigger: chunk, delay_s: 0.0}}
  - {step: 18, at_s: 2.5, load_data: {count: 5, size: 60000}}
  - {step: 19, at_s: 2.5, move: {servers: all}}
  - {step: 20, at_s: 2.5, rolling_restart: {graceful: false}}
  - {step: 21, at_s: 2.5, rebuild: {fresh_backup: true}}
  - {step: 22, at_s: 2.5, remove: {server: follower, how: force-leave, times: 2}}
  - {step: 23, at_s: 2.5, reuse_address: {server: leader, swaps: false, late_s: 3.0}}
  - {step: 24, at_s: 2.5, recover_without_wiping: {}}
  - {step: 25, at_s: 2.5, transfer: {}}
  - {step: 26, at_s: 2.5, replace_disk: {server: leader, down_s: 4.0}}
  - {step: 27, at_s: 2.5, recover: {survivors: 1, one_voter: false}}
  - {step: 28, at_s: 2.5, demote: {server: follower}}
  - {step: 29, at_s: 2.5011, fill_disk: {servers: majority, for_s: 2.0, trigger: now, free_bytes: 30000}}
  - {step: 30, at_s: 2.5012, interrupt_file: {servers: leader, for_s: 5.0, trigger: now, files: other, skip: 28, failure: EIO}}
  - {step: 31, at_s: 2.5225, cut_link: {servers: leader, for_s: 0.4, trigger: installed_change, peer: follower}}
  - {step: 32, at_s: 2.5292, break_dns: {servers: changing, for_s: 20.0, trigger: start, lookup_s: 8.0, fails: true}}
  - {step: 33, at_s: 2.5387, fail_disk: {servers: follower, for_s: 8.0, trigger: now, operation: write}}
  - {step: 34, at_s: 2.5613, drop_messages: {servers: leader, for_s: 1.0, trigger: commit, peer: follower, direction: in}}
  - {step: 35, at_s: 2.7827, inject: {servers: founders, for_s: 8.0, trigger: now, fault: cut_power, parameters: {after: 732}}}
  - {step: 36, at_s: 2.9566, wipe: {servers: leader, for_s: 8.0, trigger: now}}
  - {step: 37, at_s: 3.0301, throttle: {servers: leader, for_s: 8.0, trigger: now, peers: servers, direction: out, kb_per_s: 40}}
  - {step: 38, at_s: 3.2513, send_signal: {servers: all, for_s: 0.01, trigger: commit, kind: SIGINT}}
  - {step: 39, at_s: 3.573, inject: {servers: same, for_s: 1.0, trigger: joint_snapshot, fault: stall, parameters: {for_s: 0.5}}}
  - {step: 40, at_s: 3.5848, inject: {servers: leader, for_s: 2.0, trigger: now, fault: fail, parameters: {operation: sync}}}
  - {step: 41, at_s: 3.6108, slow_apply: {servers: majority, for_s: 4.0, trigger: write, apply_s: 0.01}}
  - {step: 42, at_s: 3.7031, inject: {servers: founders, for_s: 20.0, trigger: write, fault: slow_disk, parameters: {factor: 20}}}
  - {step: 43, at_s: 3.8564, inject: {servers: follower, for_s: 0.01, trigger: config, fault: read_only, parameters: {}}}
  - {step: 44, at_s: 4.0452, reject_connections: {servers: changing, for_s: 1.0, trigger: now}}
  - {step: 45, at_s: 4.2643, inject: {servers: same, for_s: 0.01, trigger: write, fault: fill, parameters: {free_bytes: 1590}}}
  - {step: 46, at_s: 4.5, grow: {count: 1}}
  - {step: 47, at_s: 4.5, start_retired_server: {}}
  - {step: 48, at_s: 4.5, make_spare: {server: follower}}
  - {step: 49, at_s: 4.5, start_old_disk: {count: 1}}
  - {step: 50, at_s: 4.5, remove_wrong_peer: {server: follower}}
  - {step: 51, at_s: 4.5, restore: {times: 2}}
  - {step: 52, at_s: 4.5, advertise_wrong_address: {}}
  - {step: 53, at_s: 4.5, change_members: {count: 4}}
  - {step: 54, at_s: 4.5011, lose_packets: {servers: leader, for_s: 2.0, trigger: write, peers: clients, direction: in, rate: 0.05}}
  - {step: 55, at_s: 4.7974, skew_clock: {servers: any, for_s: 1.0, trigger: now, rate: 2.0, jump_s: 5.0}}
  - {step: 56, at_s: 4.9049, send_signal: {servers: any, for_s: 2.0, trigger: now, kind: SIGUSR1}}
  - {step: 57, at_s: 4.9277, cut_power: {servers: same, for_s: 8.0, trigger: read, after: 8473}}
  - {step: 58, at_s: 4.9855, reset_connections: {servers: leader, for_s: 0.1, trigger: vote}}
  - {step: 59, at_s: 4.9864, partition: {servers: any, for_s: 2.0, trigger: now, shape: ring}}
  - {step: 60, at_s: 4.9876, send_signal: {servers: subject, for_s: 1.0, trigger: now, kind: SIGHUP}}
