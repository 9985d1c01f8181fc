schema: raftsim.swarm-plan/1
tier: agent
seed: 5
storm_s: 5
setup:
  servers: 5
  bootstrap: listed
  raft_protocol: 3
  hostnames: true
  acl: true
  updates_expect: true
  minority: power_off
  balancer: true
  strangers: spare
  calm_start: true
  delay_s: 0.04
  kb_per_s: 100
  sync_s: 0.01
  lookup_s: 5.5
  snapshot_threshold: 4
  final_bootstrap: true
  drill: {action: survive_errors, server: follower}
steps: []
