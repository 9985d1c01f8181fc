schema: raftsim.swarm-plan/1
tier: agent
seed: 3522481993
storm_s: 8.5339
setup:
  servers: 4
  bootstrap: local
  acl: true
  gossip_key: true
  updates_expect: true
  minority: power_off
  snapshot_threshold: 30
  short_waits: true
  debug_log: true
  drill: {action: outage, fault: crash, servers: minority, until_dead: false, size: 100}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 2754244046, interval_s: 0.82, timeout_s: 3.0, lifetime: 0, burst: 3, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 3887296478, interval_s: 1.62, timeout_s: 1.0, lifetime: 15, burst: 1, alertness: 1.0, value_bytes: 3000, session: false}}
  - {step: 10, at_s: 3.1983, inject: {servers: any, for_s: 8.5339, trigger: start, fault: cut_power, parameters: {after: 196}}}
  - {step: 11, at_s: 3.266, send_signal: {servers: follower, for_s: 8.5339, trigger: now, kind: SIGUSR1}}
  - {step: 12, at_s: 3.5, rebuild: {fresh_backup: true}}
  - {step: 13, at_s: 6.5, start_old_disk: {count: 2}}
  - {step: 15, at_s: 6.5054, power_off: {servers: leader, for_s: 8.5339, trigger: now}}
  - {step: 14, at_s: 6.7837, power_off: {servers: majority, for_s: 8.5339, trigger: role}}
  - {step: 16, at_s: 6.8207, send_signal: {servers: founders, for_s: 8.5339, trigger: commit, kind: SIGINT}}
  - {step: 17, at_s: 7.5, restore: {times: 2}}
  - {step: 18, at_s: 7.5755, inject: {servers: all, for_s: 20.0, trigger: now, fault: cut_power, parameters: {after: 967}}}
  - {step: 19, at_s: 7.9737, send_signal: {servers: changing, for_s: 8.5339, trigger: now, kind: SIGUSR1}}
  - {step: 21, at_s: 8.0, recover_without_wiping: {}}
  - {step: 23, at_s: 8.1356, power_off: {servers: same, for_s: 8.5339, trigger: now}}
  - {step: 24, at_s: 8.191, send_signal: {servers: all, for_s: 8.5339, trigger: commit, kind: SIGHUP}}
  - {step: 20, at_s: 8.2034, crash: {servers: same, for_s: 8.5339, trigger: now}}
  - {step: 22, at_s: 8.2079, inject: {servers: follower, for_s: 8.5339, trigger: now, fault: cut_power, parameters: {after: 45}}}
