schema: raftsim.swarm-plan/1
tier: agent
seed: 9
storm_s: 5
setup:
  bootstrap: seed
  raft_protocol: 3
  hostnames: true
  slot_s: 0.001
  minority: power_off
  calm_start: true
  final_bootstrap: true
  fast_first_election: true
  drill: {action: wipe_first_server, fault: power_off, down_s: 15.0}
steps: []
