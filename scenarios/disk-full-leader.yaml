# The leader's disk fills up. The leader must not acknowledge a write that isn't on its disk, nor stay leader while
# rejecting every write. Here it exits with an error, and the other servers elect a new leader. Once space is freed, the
# server restarts with its existing log.
name: disk-full-leader
about: >
  A leader whose disk is full stops, and another server takes over. No acknowledged write is lost. Once its disk has
  space again, the old leader restarts and catches up.
paper: "Raft Figure 2 (responses wait for stable storage); Ganesan et al., FAST 2017, on the effects of disk errors"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - put: 10

  - disk: {node: leader, fill: 300}
    as: full
  - put: {count: 50, clients: 4}
    wait: false
  - until: {leader: one, not: [full]}
    within: 5s
    as: new

  - disk: {node: full, repair: true}
  - restart: full
  - until: {converged: true}
  - put: 10

expect:
  - {leader: new, voters: 3}
  - {acked: present}
