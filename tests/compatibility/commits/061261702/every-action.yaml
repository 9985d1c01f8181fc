schema: raftsim.swarm-plan/1
tier: agent
seed: 1
storm_s: 5
setup:
  servers: 4
  bootstrap: by_hand
  raft_protocol: 3
  hostnames: true
  promotes_by_hand: true
  slot_s: 0.02
  join_limit: retry_max
  minority: cut
  snapshot_threshold: 30
  short_waits: true
  delay_s: 0.04
  kb_per_s: 100
  sync_s: 0.01
  lookup_s: 5.5
  drill: {action: degraded, fault: cut_leader, size: 100, wait: detected, task: change, new_leader: true}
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
  - {step: 10, at_s: 0.001, pause: {servers: founders, for_s: 1.0, trigger: now}}
  - {step: 11, at_s: 0.0073, send_signal: {servers: minority, for_s: 2.0, trigger: read, kind: SIGHUP}}
  - {step: 12, at_s: 0.0101, cut_link: {servers: follower, for_s: 2.0, trigger: write, peer: leader}}
  - {step: 13, at_s: 0.0218, inject: {servers: same, for_s: 0.4, trigger: read, fault: stall, parameters: {for_s: forever}}}
  - {step: 14, at_s: 0.0663, fail_disk: {servers: minority, for_s: 20.0, trigger: now, operation: open}}
  - {step: 15, at_s: 0.647, send_signal: {servers: leader, for_s: 2.0, trigger: role, kind: SIGINT}}
  - {step: 16, at_s: 1.0, make_spare: {server: any}}
  - {step: 17, at_s: 1.0, recover_without_wiping: {}}
  - {step: 18, at_s: 1.5, start_retired_server: {}}
  - {step: 19, at_s: 1.6719, reject_connections: {servers: follower, for_s: 20.0, trigger: now}}
  - {step: 20, at_s: 2.0, back_up: {stale: false}}
  - {step: 21, at_s: 2.0, restore: {times: 2}}
  - {step: 22, at_s: 2.0, rebuild: {fresh_backup: false}}
  - {step: 23, at_s: 2.0, remove: {server: leader, how: dead, times: 2}}
  - {step: 24, at_s: 2.0, demote: {server: follower}}
  - {step: 25, at_s: 2.015, break_dns: {servers: follower, for_s: 0.1, trigger: now, lookup_s: 0.001, fails: false}}
  - {step: 26, at_s: 2.1375, cut_power: {servers: same, for_s: 20.0, trigger: read, after: 682}}
  - {step: 27, at_s: 2.1528, lose_packets: {servers: follower, for_s: 1.0, trigger: now, peers: servers, direction: both, rate: 0.5}}
  - {step: 28, at_s: 2.1811, slow_apply: {servers: majority, for_s: 20.0, trigger: now, apply_s: 0.01}}
  - {step: 29, at_s: 2.5, replace: {servers: majority, joint: false}}
  - {step: 30, at_s: 2.5, start_old_disk: {count: 1}}
  - {step: 31, at_s: 2.8032, crash: {servers: same, for_s: 0.01, trigger: now}}
  - {step: 32, at_s: 2.8362, drop_messages: {servers: any, for_s: 2.0, trigger: config, peer: all, direction: out}}
  - {step: 33, at_s: 2.892, cut: {servers: minority, for_s: 20.0, trigger: now, peers: clients, direction: in}}
  - {step: 34, at_s: 3.0, move: {servers: all}}
  - {step: 35, at_s: 3.0, reuse_address: {server: leader, swaps: true, late_s: 3.0}}
  - {step: 36, at_s: 3.0, advertise_wrong_address: {}}
  - {step: 37, at_s: 3.0, rolling_restart: {graceful: false}}
  - {step: 38, at_s: 3.0, recover: {survivors: 1, one_voter: false}}
  - {step: 39, at_s: 3.0, load_data: {count: 2, size: 500}}
  - {step: 40, at_s: 3.0, transfer: {}}
  - {step: 41, at_s: 3.0, remove_wrong_peer: {server: leader}}
  - {step: 42, at_s: 3.004, power_off: {servers: majority, for_s: 0.01, trigger: start}}
  - {step: 43, at_s: 3.0774, partition: {servers: leader, for_s: 20.0, trigger: role, shape: ring}}
  - {step: 44, at_s: 3.1449, throttle: {servers: majority, for_s: 0.01, trigger: commit, peers: all, direction: in, kb_per_s: 40}}
  - {step: 45, at_s: 3.1547, wipe: {servers: changing, for_s: 8.0, trigger: now}}
  - {step: 46, at_s: 3.335, stop: {servers: changing, for_s: 0.4, trigger: now}}
  - {step: 47, at_s: 3.3438, inject: {servers: leader, for_s: 0.4, trigger: now, fault: slow_disk, parameters: {factor: 3}}}
  - {step: 48, at_s: 3.4564, inject: {servers: leader, for_s: 4.0, trigger: now, fault: read_only, parameters: {}}}
  - {step: 49, at_s: 3.5104, stall_disk: {servers: changing, for_s: 1.0, trigger: now}}
  - {step: 50, at_s: 3.8968, interrupt_file: {servers: changing, for_s: 10.0, trigger: now, files: wal, skip: 4, failure: power}}
  - {step: 51, at_s: 3.9707, send_signal: {servers: follower, for_s: 0.1, trigger: start, kind: SIGUSR1}}
  - {step: 52, at_s: 4.0, change_members: {count: 3}}
  - {step: 53, at_s: 4.3344, inject: {servers: added, for_s: 2.0, trigger: now, fault: fill, parameters: {free_bytes: 228}}}
  - {step: 54, at_s: 4.4934, reset_connections: {servers: any, for_s: 1.0, trigger: now}}
  - {step: 55, at_s: 4.5, grow: {count: 2}}
  - {step: 56, at_s: 4.8271, skew_clock: {servers: same, for_s: 8.0, trigger: now, rate: 0.5, jump_s: 5.0}}
  - {step: 57, at_s: 4.8685, inject: {servers: leader, for_s: 8.0, trigger: now, fault: fail, parameters: {operation: write}}}
  - {step: 58, at_s: 4.8702, inject: {servers: changing, for_s: 0.1, trigger: now, fault: cut_power, parameters: {after: 589}}}
  - {step: 59, at_s: 4.9293, fill_disk: {servers: any, for_s: 2.0, trigger: role, free_bytes: 3000}}
