schema: raftsim.swarm-plan/1
tier: agent
seed: 2892882370
storm_s: 10.3047
setup:
  servers: 5
  bootstrap: serf
  hostnames: true
  cluster_id: true
  gossip_key: true
  join_limit: start_join
  snapshot_threshold: 4
  short_waits: true
  delay_s: 0.04
  sync_s: 0.5
  drill: {action: change_members, count: 4}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 787399245, interval_s: 0.88, timeout_s: 20.0, lifetime: 0, burst: 3, alertness: 0.5, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 4019995975, interval_s: 2.66, timeout_s: 3.0, lifetime: 4, burst: 8, alertness: 1.0, value_bytes: 40000, session: true}}
  - {step: 11, at_s: 3.9818, inject: {servers: founders, for_s: 10.3047, trigger: start, fault: slow_disk, parameters: {factor: 20}}}
  - {step: 12, at_s: 4.0, recover: {survivors: 1, one_voter: true}}
  - {step: 13, at_s: 7.0, start_old_disk: {count: 2}}
  - {step: 14, at_s: 7.062, drop_messages: {servers: follower, for_s: 10.3047, trigger: commit, peer: all, direction: both}}
  - {step: 15, at_s: 7.5, demote: {server: any}}
  - {step: 16, at_s: 9.5, recover: {survivors: 1, one_voter: true}}
