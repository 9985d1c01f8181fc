schema: raftsim.swarm-plan/1
tier: agent
seed: 396
storm_s: 6.6058
setup:
  bootstrap: by_hand
  acl: true
  gossip_key: true
  updates_expect: true
  promotes_by_hand: true
  minority: cut
  calm_start: true
  kb_per_s: 100
  final_bootstrap: true
  fast_first_election: true
  drill: {action: outage, fault: stop, servers: any, until_dead: false, size: 100}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 289111418, interval_s: 1.09, timeout_s: 3.0, lifetime: 0, burst: 3, alertness: 0.2, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 1308413226, interval_s: 1.91, timeout_s: 3.0, lifetime: 0, burst: 1, alertness: 0.5, value_bytes: 40000, session: true}}
  - {step: 8, at_s: 2.5, recover_without_wiping: {}}
  - {step: 12, at_s: 2.5, stall_disk: {servers: leader, for_s: 6.6058, trigger: narrowing}}
  - {step: 13, at_s: 2.5, stop: {servers: leader, for_s: 1.0, trigger: campaign, delay_s: 0.0}}
  - {step: 14, at_s: 2.5, crash: {servers: subject, for_s: 6.6058, trigger: campaign, delay_s: 0.0}}
  - {step: 15, at_s: 2.5, cut: {servers: subject, for_s: 0.4, trigger: short_term, peers: servers, direction: both, delay_s: 0.0012}}
  - {step: 16, at_s: 2.5, pause: {servers: subject, for_s: 6.6058, trigger: change, delay_s: 0.0}}
  - {step: 17, at_s: 2.5, crash: {servers: leader, for_s: 6.6058, trigger: joint, delay_s: 0.0007}}
  - {step: 9, at_s: 5.5, remove_wrong_peer: {server: any}}
  - {step: 11, at_s: 5.5, stall_disk: {servers: leader, for_s: 6.6058, trigger: narrowing}}
