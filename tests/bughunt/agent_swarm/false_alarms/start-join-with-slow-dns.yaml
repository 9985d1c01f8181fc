schema: raftsim.swarm-plan/1
tier: agent
seed: 930147
storm_s: 20.0
setup:
  servers: 4
  bootstrap: dns
  raft_protocol: 3
  hostnames: true
  acl: true
  gossip_key: true
  updates_expect: true
  join_limit: start_join
  minority: crash
  kb_per_s: 500
  sync_s: 0.01
  lookup_s: 5.5
  final_bootstrap: true
  drill: {action: degraded, fault: wipe, size: 60000, wait: none, task: change, new_leader: false}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 1364818522, interval_s: 1.91, timeout_s: 1.0, lifetime: 4, burst: 1, alertness: 1.0, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 2270402072, interval_s: 0.73, timeout_s: 8.0, lifetime: 15, burst: 3, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 3, at_s: 0.0, user: {kind: monitor, seed: 1062569644, interval_s: 2.89, timeout_s: 3.0, lifetime: 5, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 4, at_s: 0.0, user: {kind: guest, seed: 2949321275, interval_s: 2.62, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 5, at_s: 0.0, user: {kind: client, seed: 3095327091, interval_s: 2.54, timeout_s: 3.0, lifetime: 4, burst: 8, alertness: 0.5, value_bytes: 3000, session: true}}
  - {step: 6, at_s: 0.0, user: {kind: client, seed: 141017656, interval_s: 2.66, timeout_s: 20.0, lifetime: 0, burst: 8, alertness: 1.0, value_bytes: 3000, session: true}}
  - {step: 7, at_s: 0.0, user: {kind: watch, seed: 1140318793, interval_s: 4.62, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 8, at_s: 0.0, user: {kind: stream, seed: 36997952, interval_s: 4.08, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 9, at_s: 0.027, interrupt_file: {servers: all, for_s: 5.0, trigger: now, files: other, skip: 9, failure: EIO}}
  - {step: 10, at_s: 1.9507, lose_packets: {servers: follower, for_s: 1.0, trigger: role, peers: servers, direction: both, rate: 0.2}}
  - {step: 11, at_s: 5.0, restore: {times: 1}}
  - {step: 12, at_s: 5.3633, slow_apply: {servers: majority, for_s: 1.0, trigger: now, apply_s: 0.01}}
  - {step: 13, at_s: 7.5047, slow_apply: {servers: follower, for_s: 1.0, trigger: write, apply_s: 0.01}}
  - {step: 14, at_s: 7.691, crash: {servers: same, for_s: 0.01, trigger: now}}
  - {step: 15, at_s: 8.0, grow: {count: 2}}
  - {step: 16, at_s: 8.0071, fail_disk: {servers: changing, for_s: 0.1, trigger: now, operation: rename}}
  - {step: 19, at_s: 8.0427, wipe: {servers: majority, for_s: 0.4, trigger: commit}}
  - {step: 18, at_s: 8.1378, fail_disk: {servers: majority, for_s: 1.0, trigger: write, operation: create}}
  - {step: 17, at_s: 8.5248, interrupt_file: {servers: all, for_s: 10.0, trigger: now, files: other, skip: 2, failure: power}}
  - {step: 20, at_s: 10.0, grow: {count: 1}}
  - {step: 21, at_s: 10.0033, fail_disk: {servers: leader, for_s: 4.0, trigger: now, operation: create}}
  - {step: 22, at_s: 11.0, replace: {servers: any, joint: true}}
  - {step: 23, at_s: 11.7871, interrupt_file: {servers: all, for_s: 10.0, trigger: now, files: other, skip: 10, failure: power}}
  - {step: 24, at_s: 13.0, grow: {count: 2}}
  - {step: 26, at_s: 14.0463, interrupt_file: {servers: leader, for_s: 5.0, trigger: now, files: other, skip: 4, failure: ENOSPC}}
  - {step: 25, at_s: 14.1795, slow_apply: {servers: follower, for_s: 1.0, trigger: now, apply_s: 0.3}}
  - {step: 27, at_s: 14.3375, interrupt_file: {servers: changing, for_s: 10.0, trigger: now, files: snapshots, skip: 15, failure: EIO}}
  - {step: 28, at_s: 15.0, make_spare: {server: any}}
  - {step: 30, at_s: 15.0103, cut_link: {servers: leader, for_s: 1.0, trigger: read, peer: follower}}
  - {step: 31, at_s: 15.0894, crash: {servers: same, for_s: 0.01, trigger: now}}
  - {step: 29, at_s: 15.7051, interrupt_file: {servers: leader, for_s: 5.0, trigger: now, files: other, skip: 4, failure: EIO}}
  - {step: 32, at_s: 16.0132, lose_packets: {servers: follower, for_s: 4.0, trigger: config, peers: all, direction: in, rate: 0.5}}
  - {step: 33, at_s: 17.0, back_up: {stale: false}}
  - {step: 34, at_s: 17.3425, slow_apply: {servers: minority, for_s: 1.0, trigger: commit, apply_s: 0.01}}
  - {step: 35, at_s: 19.0, remove: {server: follower, how: dead, times: 2}}
