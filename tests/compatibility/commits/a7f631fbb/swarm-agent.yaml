schema: raftsim.swarm-plan/1
tier: agent
seed: 1
storm_s: 5
setup:
  servers: 4
  bootstrap: by_hand
  raft_protocol: 3
  promotes_by_hand: true
  slot_s: 0.02
  snapshot_threshold: 30
  short_waits: true
  leave_on_terminate: true
  drill: {action: bootstrap}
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
  - {step: 11, at_s: 2.0, load_data: {count: 5, size: 60000}}
  - {step: 12, at_s: 2.0027, crash: {servers: minority, for_s: 0.1, trigger: write}}
  - {step: 13, at_s: 3.0, load_data: {count: 12, size: 500}}
