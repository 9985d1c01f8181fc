# The address from `server join` acts as a join list, so no stranger may take it.
schema: raftsim.swarm-plan/1
tier: agent
seed: 7420025
storm_s: 20.0
setup:
  bootstrap: by_hand
  hostnames: true
  cluster_id: true
  acl: true
  updates_expect: true
  minority: cut
  strangers: spare
  calm_start: true
  short_waits: true
  autopilot: false
  drill: {action: outage, fault: stop, servers: any, until_dead: false, size: 100}
steps:
  - {step: 10, at_s: 2.5, replace: {servers: leader, joint: true}}
  - {step: 16, at_s: 2.5, stall_disk: {servers: leader, for_s: 1.0, trigger: narrowing}}
  - {step: 17, at_s: 2.5, cut: {servers: leader, for_s: 1.0, trigger: joint, peers: servers, direction: in, delay_s: 0.0}}
  - {step: 18, at_s: 2.5, stop: {servers: subject, for_s: 1.0, trigger: joint_commit, delay_s: 0.0}}
  - {step: 19, at_s: 2.5, stop: {servers: subject, for_s: 0.4, trigger: joint, delay_s: 0.0028}}
  - {step: 20, at_s: 2.5, cut: {servers: leader, for_s: 2.0, trigger: joint_commit, peers: servers, direction: both, delay_s: 0.0006}}
  - {step: 21, at_s: 2.5, cut: {servers: leader, for_s: 2.0, trigger: short_term, peers: servers, direction: out, delay_s: 0.0}}
  - {step: 22, at_s: 2.5, cut: {servers: subject, for_s: 1.0, trigger: vote, peers: servers, direction: in, delay_s: 0.0}}
  - {step: 23, at_s: 2.5, cut: {servers: subject, for_s: 2.0, trigger: chunk, peers: servers, direction: both, delay_s: 0.0}}
  - {step: 11, at_s: 5.5, remove_wrong_peer: {server: leader}}
  - {step: 15, at_s: 5.5, stall_disk: {servers: majority, for_s: 4.0, trigger: narrowing}}
  - {step: 12, at_s: 7.5, start_retired_server: {}}
  - {step: 13, at_s: 8.1523, inject: {servers: changing, for_s: 0.01, trigger: role, fault: stall, parameters: {for_s: 0.5}}}
  - {step: 14, at_s: 9.5, start_retired_server: {}}
