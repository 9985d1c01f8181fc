schema: raftsim.swarm-plan/1
tier: agent
seed: 930277
storm_s: 20.0
setup:
  bootstrap: listed
  raft_protocol: 3
  hostnames: true
  promotes_by_hand: true
  slot_s: 0.001
  minority: cut
  snapshot_threshold: 30
  short_waits: true
  drill: {action: remove, server: any, how: force-leave, times: 2}
steps:
  - {step: 1, at_s: 0.0, user: {kind: client, seed: 222602898, interval_s: 1.28, timeout_s: 8.0, lifetime: 4, burst: 3, alertness: 1.0, value_bytes: 3000, session: true}}
  - {step: 2, at_s: 0.0, user: {kind: http, seed: 750386655, interval_s: 3.08, timeout_s: 1.0, lifetime: 15, burst: 8, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 3, at_s: 0.0, user: {kind: monitor, seed: 2668351760, interval_s: 1.25, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 4, at_s: 0.0, user: {kind: guest, seed: 2355453824, interval_s: 2.26, timeout_s: 1.0, lifetime: 5, burst: 1, alertness: 0.5, value_bytes: 0, session: true}}
  - {step: 5, at_s: 0.0, user: {kind: http, seed: 3731749945, interval_s: 3.17, timeout_s: 3.0, lifetime: 0, burst: 3, alertness: 0.2, value_bytes: 3000, session: false}}
  - {step: 6, at_s: 0.0, user: {kind: lock, seed: 312542595, interval_s: 3.6, timeout_s: 20.0, lifetime: 1, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 7, at_s: 0.0, user: {kind: lock, seed: 710039629, interval_s: 4.12, timeout_s: 20.0, lifetime: 5, burst: 1, alertness: 1.0, value_bytes: 0, session: true}}
  - {step: 8, at_s: 0.0, user: {kind: blocking, seed: 3543871174, interval_s: 3.25, timeout_s: 3.0, lifetime: 1, burst: 1, alertness: 0.2, value_bytes: 0, session: true}}
  - {step: 9, at_s: 0.0156, wipe: {servers: leader, for_s: 1.0, trigger: now}}
  - {step: 10, at_s: 4.0096, reject_connections: {servers: leader, for_s: 0.1, trigger: now}}
  - {step: 11, at_s: 5.0, back_up: {stale: false}}
  - {step: 12, at_s: 8.0, start_old_disk: {count: 1}}
  - {step: 13, at_s: 8.5, back_up: {stale: false}}
  - {step: 14, at_s: 8.5082, reject_connections: {servers: follower, for_s: 2.0, trigger: start}}
  - {step: 15, at_s: 8.5574, break_dns: {servers: follower, for_s: 8.0, trigger: now, lookup_s: 8.0, fails: false}}
  - {step: 16, at_s: 10.5, replace: {servers: leader, joint: true}}
  - {step: 17, at_s: 12.5, back_up: {stale: false}}
  - {step: 18, at_s: 12.6658, break_dns: {servers: any, for_s: 1.0, trigger: now, lookup_s: 8.0, fails: true}}
  - {step: 19, at_s: 14.3249, break_dns: {servers: same, for_s: 2.0, trigger: now, lookup_s: 0.001, fails: false}}
  - {step: 20, at_s: 14.5, start_old_disk: {count: 2}}
  - {step: 21, at_s: 14.7483, cut_power: {servers: follower, for_s: 4.0, trigger: start, after: 39}}
  - {step: 22, at_s: 15.1096, crash: {servers: same, for_s: 0.01, trigger: now}}
  - {step: 23, at_s: 17.4702, reject_connections: {servers: follower, for_s: 1.0, trigger: now}}
  - {step: 24, at_s: 17.5, start_retired_server: {}}
  - {step: 25, at_s: 17.6395, lose_packets: {servers: leader, for_s: 8.0, trigger: now, peers: all, direction: both, rate: 0.5}}
  - {step: 26, at_s: 18.5, start_old_disk: {count: 1}}
  - {step: 27, at_s: 18.5012, reject_connections: {servers: leader, for_s: 8.0, trigger: now}}
  - {step: 28, at_s: 18.6315, reject_connections: {servers: changing, for_s: 1.0, trigger: now}}
