# A service moves from its servers in Europe and America to servers near its new users, without downtime. Each seed
# picks a loss rate for the transoceanic links and a drift for one clock. The operator retries any request that the
# cluster rejects.
name: moving-between-regions
about: >
  A cluster moves to two other regions during random faults, and its clients see only delays. Two servers join,
  leadership is transferred, and two servers are removed, including whichever one is the leader at the time.
paper: "Raft dissertation chapter 4 (membership changes) and section 4.2.3 (disruptive servers)"

vary:
  loss: {uniform: [0, 3%]}
  drift: {choose: [0, 100ppm, -100ppm, 1%]}

cluster:
  nodes: [{id: a1, zone: eu}, {id: a2, zone: eu}, {id: a3, zone: us}]
  heartbeat: 200ms
  election: [1s, 2s]
network:
  delay: 1ms
  zones:
    eu-us: {delay: {normal: [45ms, 3ms]}, loss: $loss}
    eu-ap: {delay: {normal: [110ms, 10ms]}, loss: $loss}
    us-ap: {delay: {normal: [80ms, 8ms]}, loss: $loss}
clock: {a3: {drift: $drift, max_error: 50ms}}
clients:
  - {name: europe, zone: eu, count: 2, keys: 5, rate: 20/s, retry: same_id}
  - {name: asia, zone: ap, count: 2, keys: 5, rate: 10/s, retry: same_id}

background:
  every: {exp: 700ms}
  pick: [crash, pause, duplicate]
  crash: {node: any, for: {uniform: [0.5x, 2x]}}
  pause: {node: any, for: {exp: 800ms}}
  duplicate: {rate: 20%, for: 5s}

steps:
  - until: {leader: one}
    within: 20s
  - join: {ids: [b1, b2], zones: [us, ap]}
    retry: 60s
  - run: 2s
  - transfer: b1
    retry: 60s
  - run: 2s
  - remove: a2
    retry: 60s
  - run: 2s
  - remove: leader
    retry: 60s
    as: gone
  - clear_faults: true
  - until: {voters: 3, converged: true}
    within: 20s
  - check:
      - {node: gone, disturbs: none}
      - {fresh_write: ok, fresh_read: ok}

expect:
  - {linearizable: true}
  - {exactly_once: true}
