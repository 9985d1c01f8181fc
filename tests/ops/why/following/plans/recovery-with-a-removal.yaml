schema: raftsim.swarm-plan/1
tier: agent
seed: 3416150984
storm_s: 10.0666
setup:
  servers: 5
  raft_protocol: 3
  hostnames: true
  acl: true
  updates_expect: true
  snapshot_threshold: 10
  leave_on_terminate: true
  delay_s: 0.04
  kb_per_s: 500
  lookup_s: 0.3
  final_bootstrap: true
  drill: {action: degraded, fault: wipe, size: 100, wait: dead, task: change, new_leader: false}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2208276253, interval_s: 1.61, timeout_s: 3.0, lifetime: 4, burst: 3, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 309576074, interval_s: 1.93, timeout_s: 3.0, lifetime: 0, burst: 8, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 10, at_s: 4.0, recover_without_wiping: {}}
  - {step: 12, at_s: 4.006, throttle: {servers: any, for_s: 10.0666, trigger: role, peers: clients, direction: out, kb_per_s: 1}}
  - {step: 11, at_s: 4.3774, throttle: {servers: founders, for_s: 10.0666, trigger: now, peers: clients, direction: both, kb_per_s: 40}}
  - {step: 13, at_s: 6.0, recover: {survivors: 1, one_voter: false}}
  - {step: 14, at_s: 6.1701, throttle: {servers: all, for_s: 10.0666, trigger: start, peers: servers, direction: both, kb_per_s: 40}}
  - {step: 16, at_s: 6.3091, throttle: {servers: same, for_s: 8.0, trigger: now, peers: clients, direction: both, kb_per_s: 40}}
  - {step: 15, at_s: 6.625, crash: {servers: changing, for_s: 10.0666, trigger: write}}
  - {step: 17, at_s: 8.0, start_old_disk: {count: 1}}
  - {step: 18, at_s: 8.5, advertise_wrong_address: {}}
