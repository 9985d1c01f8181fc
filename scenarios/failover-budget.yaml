# How long is a cluster unavailable after it loses its leader? That's the number to put in your SLA, and it depends on
# the election timeouts. A dead process refuses connections, so the other servers notice immediately. If the leader just
# goes silent, such as when a cable is cut, they have to wait for a timeout.
name: failover-budget
about: >
  Whether the leader crashes or goes silent, no client waits longer than a few election timeouts. The leader is killed
  twice and then isolated twice. A split vote costs one extra timeout.
paper: "Raft section 9.3, Figure 16 (how long an election takes)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
clients:
  - {name: users, count: 4, keys: 4, rate: 50/s}

steps:
  - until: {leader: one, committed: ">= 10"}
  - crash: leader
    as: first
  - until: {leader: one, not: [first], committed: ">= 20"}
  - restart: first
  - until: {converged: true}
  - crash: leader
    as: second
  - until: {leader: one, not: [second], committed: ">= 30"}
  - restart: second
  - until: {converged: true}
  - check: {unavailable: {client: users, max: 2s}}

  - isolate: leader
    as: third
  - until: {leader: one, not: [third]}
  - run: 1s
  - heal: all
  - until: {converged: true}
  - isolate: leader
    as: fourth
  - until: {leader: one, not: [fourth]}
  - run: 1s
  - heal: all
  - until: {converged: true}

expect:
  - {unavailable: {client: users, max: 4s}}
  - {elections: {max: 12}}
