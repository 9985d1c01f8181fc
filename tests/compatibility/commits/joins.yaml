# Its trace has join requests, which the servers in a scenario never send.
schema: raftsim.swarm-plan/1
tier: agent
seed: 1
storm_s: 2
setup: {servers: 1, bootstrap: retry_join, short_waits: true}
steps:
  - {step: 1, at_s: 1, grow: {count: 1}}
