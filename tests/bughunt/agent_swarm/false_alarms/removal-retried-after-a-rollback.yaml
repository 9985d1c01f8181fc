schema: raftsim.swarm-plan/1
tier: agent
seed: 930687
storm_s: 20.0
setup:
  servers: 5
  raft_protocol: 3
  hostnames: true
  acl: true
  updates_expect: true
  delay_s: 0.04
  kb_per_s: 500
  sync_s: 0.5
  final_bootstrap: true
  drill: {action: remove, server: follower, how: dead, times: 2}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2748926406, interval_s: 1.69, timeout_s: 3.0, lifetime: 4, burst: 8, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 1134831381, interval_s: 1.63, timeout_s: 8.0, lifetime: 0, burst: 8, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 3, at_s: 0.0, user: {kind: monitor, seed: 2668703078, interval_s: 1.2, timeout_s: 20.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 4, at_s: 0.0, user: {kind: guest, seed: 1796840068, interval_s: 3.17, timeout_s: 1.0, lifetime: 5, burst: 1, alertness: 0.5, value_bytes: 0, session: false}}
  - {step: 5, at_s: 0.0, user: {kind: watch, seed: 3894435022, interval_s: 2.62, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 6, at_s: 0.0, user: {kind: blocking, seed: 720932180, interval_s: 3.91, timeout_s: 1.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 7, at_s: 0.0, user: {kind: stream, seed: 3588227858, interval_s: 2.99, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 8, at_s: 0.0, user: {kind: client, seed: 3979495670, interval_s: 13.22, timeout_s: 3.0, lifetime: 0, burst: 1, alertness: 0.0, value_bytes: 40000, session: true}}
  - {step: 9, at_s: 0.0, user: {kind: client, seed: 1848135438, interval_s: 38.93, timeout_s: 8.0, lifetime: 0, burst: 1, alertness: 0.0, value_bytes: 40000, session: true}}
  - {step: 10, at_s: 4.5219, interrupt_file: {servers: changing, for_s: 5.0, trigger: now, files: wal, skip: 24, failure: EIO}}
  - {step: 11, at_s: 4.9157, crash: {servers: same, for_s: 0.01, trigger: now}}
  - {step: 12, at_s: 5.0, back_up: {stale: false}}
  - {step: 13, at_s: 7.0, advertise_wrong_address: {}}
  - {step: 14, at_s: 7.5, advertise_wrong_address: {}}
  - {step: 15, at_s: 7.8297, reject_connections: {servers: majority, for_s: 4.0, trigger: now}}
  - {step: 16, at_s: 8.5, recover_without_wiping: {}}
  - {step: 17, at_s: 10.5, back_up: {stale: true}}
  - {step: 18, at_s: 11.4781, interrupt_file: {servers: changing, for_s: 5.0, trigger: now, files: other, skip: 27, failure: EIO}}
  - {step: 19, at_s: 12.5, recover_without_wiping: {}}
  - {step: 20, at_s: 13.6894, reject_connections: {servers: minority, for_s: 0.01, trigger: role}}
  - {step: 21, at_s: 13.8595, crash: {servers: same, for_s: 0.01, trigger: now}}
  - {step: 22, at_s: 14.5, back_up: {stale: false}}
  - {step: 23, at_s: 15.3066, slow_apply: {servers: majority, for_s: 0.1, trigger: write, apply_s: 0.3}}
  - {step: 24, at_s: 16.5, recover_without_wiping: {}}
