# Two of five servers are permanently lost. The other three are a majority and keep serving, but one more failure would
# take the cluster down. An operator could remove the dead servers. Autopilot does it automatically once they've been
# unresponsive for long enough, and the resulting three-server cluster can tolerate a failure again.
name: minority-loss
about: >
  Autopilot removes two dead servers out of five, so the cluster can tolerate another failure. With five voters, the
  third failure would have caused quorum loss.
paper: "Raft section 6 (membership changes); Nomad's autopilot, CleanupDeadServers"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}
settings: {autopilot: true, dead_after: 10s}
optional: [dead_after]

steps:
  - until: {leader: one, voters: 5}
    as: chief
  - put: 10
  - power_off: follower:1
    as: first
  - power_off: follower:2
    as: second
  - put: 10
    via: chief
  - until: {leader: chief, voters: 3}
    within: 30s

  - crash: follower
    as: third
  - put: 10
    via: chief
  - restart: third
  - until: {converged: true}

expect:
  - {leader: chief, voters: 3}
  - {acked: present}
