schema: raftsim.swarm-plan/1
tier: agent
seed: 350
storm_s: 5
setup:
  hostnames: true
  cluster_id: true
  gossip_key: true
  updates_expect: true
  slot_s: 0.001
  minority: cut
  balancer: true
  strangers: running
  calm_start: true
  kb_per_s: 40
  sync_s: 0.01
  final_bootstrap: true
  fast_first_election: true
  drill: {action: lose_client, connections: 100}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2972867624, interval_s: 2.43, timeout_s: 3.0, lifetime: 0, burst: 8, alertness: 0.2, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 858767524, interval_s: 1.21, timeout_s: 8.0, lifetime: 0, burst: 8, alertness: 0.5, value_bytes: 3000, session: false}}
  - {step: 3, at_s: 0.0, user: {kind: monitor, seed: 2973355348, interval_s: 1.98, timeout_s: 3.0, lifetime: 5, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 4, at_s: 0.0, user: {kind: guest, seed: 897958957, interval_s: 4.03, timeout_s: 3.0, lifetime: 5, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 5, at_s: 0.0, user: {kind: http, seed: 3244113529, interval_s: 2.12, timeout_s: 3.0, lifetime: 4, burst: 8, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 6, at_s: 0.0, user: {kind: http, seed: 598372900, interval_s: 1.52, timeout_s: 20.0, lifetime: 4, burst: 3, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 7, at_s: 0.0, user: {kind: watch, seed: 1145631999, interval_s: 2.22, timeout_s: 8.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: false}}
  - {step: 8, at_s: 0.0, user: {kind: blocking, seed: 216535186, interval_s: 2.36, timeout_s: 3.0, lifetime: 5, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 9, at_s: 0.0, user: {kind: stream, seed: 2191876142, interval_s: 3.73, timeout_s: 8.0, lifetime: 5, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 10, at_s: 0.0, user: {kind: client, seed: 1887009909, interval_s: 28.81, timeout_s: 8.0, lifetime: 0, burst: 3, alertness: 0.0, value_bytes: 0, session: true}}
  - {step: 11, at_s: 0.0, user: {kind: client, seed: 2762108647, interval_s: 32.3, timeout_s: 20.0, lifetime: 0, burst: 8, alertness: 0.0, value_bytes: 3000, session: true}}
  - {step: 12, at_s: 0.0, user: {kind: client, seed: 2528950214, interval_s: 45.38, timeout_s: 8.0, lifetime: 0, burst: 3, alertness: 0.0, value_bytes: 0, session: true}}
  - {step: 13, at_s: 2.5, replace_disk: {server: follower, down_s: 4.0}}
  - {step: 14, at_s: 2.5, stall_disk: {servers: leader, for_s: 1.0, trigger: narrowing}}
  - {step: 15, at_s: 2.5, stop: {servers: all, for_s: 0.4, trigger: lost_disk, delay_s: 0.0068}}
  - {step: 16, at_s: 2.5, cut: {servers: all, for_s: 1.0, trigger: lost_disk, peers: clients, direction: both, delay_s: 0.0}}
  - {step: 17, at_s: 2.5, cut: {servers: leader, for_s: 2.0, trigger: narrowing, peers: servers, direction: out, delay_s: 0.0167}}
  - {step: 18, at_s: 2.5, pause: {servers: subject, for_s: 0.01, trigger: snapshot, delay_s: 0.0035}}
  - {step: 19, at_s: 2.5, stop: {servers: subject, for_s: 0.01, trigger: failed_transfer, delay_s: 0.0026}}
