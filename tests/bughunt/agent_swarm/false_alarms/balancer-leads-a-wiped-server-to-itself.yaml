# Nothing dials the wiped server after its removal, so it can only join with its next attempt.
schema: raftsim.swarm-plan/1
tier: agent
seed: 1
storm_s: 2
setup:
  balancer: true
  drill: {action: outage, fault: wipe, servers: any, until_dead: true, size: 100}
steps: []
