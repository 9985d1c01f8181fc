schema: raftsim.swarm-plan/1
tier: agent
seed: 1
storm_s: 5
setup:
  bootstrap: serf
  raft_protocol: 3
  updates_expect: true
  slot_s: 0.02
  join_limit: retry_max
  minority: cut
  balancer: true
  strangers: bootstrapping
  calm_start: true
  snapshot_threshold: 4
  short_waits: true
  leave_on_terminate: true
  drill: {action: outage, fault: cut, servers: follower, until_dead: true, size: 100}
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
  - {step: 11, at_s: 2.5, replace: {servers: follower, joint: true}}
  - {step: 12, at_s: 2.5, stall_disk: {servers: follower, for_s: 8.0, trigger: change}}
  - {step: 13, at_s: 2.5, stop: {servers: subject, for_s: 0.4, trigger: joint, delay_s: 0.0}}
  - {step: 14, at_s: 2.5, crash: {servers: subject, for_s: 0.4, trigger: joint, delay_s: 0.0}}
  - {step: 15, at_s: 2.5, cut: {servers: subject, for_s: 2.0, trigger: restart, peers: servers, direction: out, delay_s: 0.002}}
  - {step: 16, at_s: 2.5, pause: {servers: leader, for_s: 1.0, trigger: change, delay_s: 0.0}}
  - {step: 17, at_s: 2.5, crash: {servers: leader, for_s: 2.0, trigger: snapshot, delay_s: 0.0}}
