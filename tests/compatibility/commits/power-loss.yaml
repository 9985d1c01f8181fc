name: power-loss
about: Uses the keys and the steps of 0.7.0 that a simulation can run.
needs: virtual_time
default_within: 20s
cluster:
  leader: n1
  acl: true
  probed: true
  nodes: [{id: n1, zone: a}, {id: n2, zone: b}, {id: n3, zone: c}]
settings: {own_timeout: true, initial_timeout_multiplier: 3}
steps:
  - until: {leader: n1, converged: true}
  - save: early
  - restore: early
    min_index: 4503599627370496
  - operator: {put: "/v1/operator/keyring/rotate?publish_time=${now+10s}", owner: true}
  - intercept: DELETE /v1/operator/raft/peer
    fault: lose-response
  - attempt: {operator: {delete: "/v1/operator/raft/peer?id=unknown", owner: true}}
  - partition: [n1, n2]
    unlisted: isolated
  - run: 200ms
  - heal: all
    keep_clogs: true
  - until: {converged: true}
  - power_off: {zone_of: leader}
  - until: {leader: one}
  - clear_faults: {except: slow}
  - until: {converged: true}
