schema: raftsim.swarm-plan/1
tier: agent
seed: 11
storm_s: 5
setup:
  bootstrap: by_hand
  raft_protocol: 3
  gossip_key: true
  updates_expect: true
  promotes_by_hand: true
  slot_s: 0.02
  minority: cut
  strangers: running
  calm_start: true
  snapshot_threshold: 4
  short_waits: true
  autopilot: false
  fast_first_election: true
  drill: {action: replace_leader, how: remove}
steps: []
