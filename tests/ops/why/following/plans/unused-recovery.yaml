schema: raftsim.swarm-plan/1
tier: agent
seed: 1929329033
storm_s: 10.7764
setup:
  bootstrap: dns
  raft_protocol: 3
  hostnames: true
  gossip_key: true
  updates_expect: true
  minority: power_off
  final_bootstrap: true
  drill: {action: advertise_wrong_address}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 109921764, interval_s: 1.04, timeout_s: 3.0, lifetime: 1, burst: 3, alertness: 1.0, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 1689335191, interval_s: 1.59, timeout_s: 8.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: false}}
  - {step: 14, at_s: 4.0, load_data: {count: 5, size: 8000}}
  - {step: 13, at_s: 4.8246, stall_disk: {servers: founders, for_s: 4.0, trigger: now}}
  - {step: 15, at_s: 6.0, recover_without_wiping: {}}
  - {step: 16, at_s: 6.0013, stop: {servers: leader, for_s: 10.7764, trigger: write}}
  - {step: 17, at_s: 6.098, crash: {servers: same, for_s: 10.7764, trigger: now}}
  - {step: 18, at_s: 9.0, change_members: {count: 3}}
