# Each new server's release is unknown, so the leader can't record the other's removal. The operator must stop one.
schema: raftsim.swarm-plan/1
tier: agent
seed: 0
storm_s: 5.2
setup:
  raft_protocol: 3
steps:
  - {step: 1, at_s: 3, advertise_wrong_address: {}}
  - {step: 2, at_s: 3.6, advertise_wrong_address: {}}
  - {step: 3, at_s: 4.3, grow: {count: 1}}
