schema: raftsim.swarm-plan/1
tier: agent
seed: 40134
storm_s: 10.738
setup:
  bootstrap: by_hand
  acl: true
  slot_s: 0.02
  join_limit: start_join
  minority: power_off
  snapshot_threshold: 4
  short_waits: true
  debug_log: true
  drill: {action: make_spare, server: leader}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 4193930734, interval_s: 0.82, timeout_s: 3.0, lifetime: 4, burst: 3, alertness: 0.5, value_bytes: 0, session: false}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 1290750649, interval_s: 0.79, timeout_s: 3.0, lifetime: 0, burst: 1, alertness: 0.2, value_bytes: 3000, session: true}}
  - {step: 11, at_s: 6.0, remove_wrong_peer: {server: leader}}
  - {step: 12, at_s: 8.0, recover_without_wiping: {}}
