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
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2130580945, interval_s: 1.09, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 4194131073, interval_s: 1.27, timeout_s: 3.0, lifetime: 4, burst: 3, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 3, at_s: 0.0, user: {kind: monitor, seed: 3035164260, interval_s: 2.29, timeout_s: 8.0, lifetime: 1, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 4, at_s: 0.0, user: {kind: guest, seed: 1551006683, interval_s: 4.27, timeout_s: 20.0, lifetime: 1, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 5, at_s: 0.0, user: {kind: blocking, seed: 2027516871, interval_s: 3.12, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 6, at_s: 0.0, user: {kind: stream, seed: 946376222, interval_s: 2.41, timeout_s: 1.0, lifetime: 1, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 7, at_s: 0.0, user: {kind: client, seed: 2250241669, interval_s: 37.99, timeout_s: 1.0, lifetime: 0, burst: 3, alertness: 0.0, value_bytes: 3000, session: true}}
  - {step: 8, at_s: 0.0, user: {kind: client, seed: 1204120098, interval_s: 29.97, timeout_s: 8.0, lifetime: 0, burst: 1, alertness: 0.0, value_bytes: 3000, session: true}}
  - {step: 9, at_s: 0.0, user: {kind: client, seed: 2448169556, interval_s: 46.01, timeout_s: 1.0, lifetime: 0, burst: 1, alertness: 0.0, value_bytes: 3000, session: true}}
  - {step: 10, at_s: 0.0, user: {kind: client, seed: 4005630350, interval_s: 375.56, timeout_s: 1.0, lifetime: 0, burst: 1, alertness: 0.0, value_bytes: 0, session: true}}
  - {step: 11, at_s: 2.0, back_up: {stale: true}}
  - {step: 13, at_s: 2.2844, stall_disk: {servers: follower, for_s: 20.0, trigger: write}}
