schema: raftsim.swarm-plan/1
tier: agent
seed: 3714005583
storm_s: 3.2654
setup:
  servers: 5
  bootstrap: listed
  raft_protocol: 3
  hostnames: true
  cluster_id: true
  acl: true
  updates_expect: true
  slot_s: 0.001
  minority: power_off
  final_bootstrap: true
  drill: {action: outage, fault: cut, servers: any, until_dead: false, size: 100}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 3782219358, interval_s: 1.22, timeout_s: 8.0, lifetime: 15, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 733610283, interval_s: 1.45, timeout_s: 20.0, lifetime: 1, burst: 3, alertness: 0.5, value_bytes: 3000, session: false}}
  - {step: 10, at_s: 0.0051, fail_disk: {servers: leader, for_s: 3.2654, trigger: now, operation: rename}}
  - {step: 11, at_s: 0.2292, fail_disk: {servers: changing, for_s: 3.2654, trigger: now, operation: write}}
  - {step: 12, at_s: 0.5, back_up: {stale: false}}
  - {step: 15, at_s: 0.5072, pause: {servers: leader, for_s: 3.2654, trigger: config}}
  - {step: 13, at_s: 1.1962, partition: {servers: any, for_s: 3.2654, trigger: now, shape: ring}}
  - {step: 14, at_s: 1.5622, cut_link: {servers: leader, for_s: 3.2654, trigger: now, peer: leader}}
  - {step: 16, at_s: 2.5, recover_without_wiping: {}}
  - {step: 18, at_s: 2.5014, crash: {servers: majority, for_s: 0.01, trigger: now}}
  - {step: 17, at_s: 2.5027, fail_disk: {servers: same, for_s: 3.2654, trigger: commit, operation: rename}}
