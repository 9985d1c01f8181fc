schema: raftsim.swarm-plan/1
tier: agent
seed: 140
storm_s: 6.0082
setup:
  hostnames: true
  promotes_by_hand: true
  slot_s: 0.02
  minority: power_off
  calm_start: true
  snapshot_threshold: 4
  short_waits: true
  autopilot: false
  fast_first_election: true
  drill: {action: outage, fault: power_off, servers: leader, until_dead: true, size: 60000}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 1655335349, interval_s: 1.25, timeout_s: 20.0, lifetime: 4, burst: 3, alertness: 1.0, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 398840053, interval_s: 1.0, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 14, at_s: 2.5, recover_without_wiping: {}}
  - {step: 15, at_s: 2.5023, inject: {servers: leader, for_s: 6.0082, trigger: commit, fault: slow_disk, parameters: {factor: 20}}}
  - {step: 16, at_s: 3.3836, lose_packets: {servers: follower, for_s: 6.0082, trigger: commit, peers: servers, direction: both, rate: 0.05}}
  - {step: 17, at_s: 5.5, reuse_address: {server: follower, swaps: false, late_s: 3.0}}
  - {step: 19, at_s: 5.654, inject: {servers: added, for_s: 6.0082, trigger: write, fault: slow_disk, parameters: {factor: 20}}}
