schema: raftsim.swarm-plan/1
tier: agent
seed: 4168503862
storm_s: 10.5913
setup:
  bootstrap: listed
  promotes_by_hand: true
  slot_s: 0.02
  minority: power_off
  calm_start: true
  snapshot_threshold: 4
  short_waits: true
  autopilot: false
  leave_on_terminate: true
  drill: {action: outage, fault: crash, servers: minority, until_dead: true, size: 100}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2048978351, interval_s: 1.82, timeout_s: 3.0, lifetime: 4, burst: 8, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 3087118988, interval_s: 0.86, timeout_s: 1.0, lifetime: 4, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 10, at_s: 2.5, rebuild: {fresh_backup: true}}
  - {step: 24, at_s: 2.5, stall_disk: {servers: leader, for_s: 10.5913, trigger: narrowing}}
  - {step: 25, at_s: 2.5, crash: {servers: leader, for_s: 10.5913, trigger: vote, delay_s: 0.0}}
  - {step: 26, at_s: 2.5, power_off: {servers: leader, for_s: 10.5913, trigger: vote, delay_s: 0.0015}}
  - {step: 27, at_s: 2.5, cut: {servers: subject, for_s: 2.0, trigger: early_read, peers: servers, direction: both, delay_s: 0.0}}
  - {step: 28, at_s: 2.5, crash: {servers: leader, for_s: 10.5913, trigger: second_sender, delay_s: 0.0013}}
  - {step: 29, at_s: 2.5, cut: {servers: all, for_s: 0.01, trigger: short_term, peers: servers, direction: both, delay_s: 0.0009}}
  - {step: 12, at_s: 2.7544, throttle: {servers: subject, for_s: 10.5913, trigger: now, peers: servers, direction: out, kb_per_s: 1}}
  - {step: 13, at_s: 3.1047, crash: {servers: same, for_s: 10.5913, trigger: now}}
  - {step: 11, at_s: 4.6666, stop: {servers: majority, for_s: 10.5913, trigger: now}}
  - {step: 14, at_s: 4.7056, inject: {servers: founders, for_s: 10.5913, trigger: truncation, fault: fill, parameters: {free_bytes: 1177}}}
  - {step: 15, at_s: 5.5, start_old_disk: {count: 1}}
  - {step: 23, at_s: 5.5, stall_disk: {servers: majority, for_s: 1.0, trigger: narrowing}}
  - {step: 16, at_s: 6.8215, throttle: {servers: follower, for_s: 10.5913, trigger: now, peers: all, direction: both, kb_per_s: 10}}
  - {step: 19, at_s: 7.5729, stop: {servers: follower, for_s: 1.0, trigger: read}}
  - {step: 20, at_s: 7.7274, crash: {servers: same, for_s: 10.5913, trigger: now}}
  - {step: 17, at_s: 8.9343, throttle: {servers: founders, for_s: 10.5913, trigger: now, peers: clients, direction: both, kb_per_s: 40}}
  - {step: 18, at_s: 9.4265, throttle: {servers: majority, for_s: 10.5913, trigger: campaign, peers: servers, direction: both, kb_per_s: 1}}
  - {step: 21, at_s: 10.5, move: {servers: all}}
  - {step: 22, at_s: 10.5, stall_disk: {servers: leader, for_s: 10.5913, trigger: narrowing}}
