# A scripted scenario contains only the faults that its author thought of. Here each seed randomly picks the kinds of
# faults, their timing, the affected servers, and the network quality. At the end, all faults are cleared, and the
# cluster must work again. One run proves little, but ten thousand prove a lot: raftsim sweep storm -seeds=0..9999
name: storm
about: >
  Random faults are injected for a while, and the cluster then recovers without losing data. Clients read and write
  throughout, and their results must be consistent no matter what happened.
paper: "Raft sections 5.4 (safety at all times) and 5.6 (availability when timing allows); swarm testing, Groce et al. 2012"

vary:
  loss: {uniform: [0, 5%]}

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}
network: {loss: $loss}
clients:
  - {name: app, count: 3, mix: {put: 4, cas: 2, get: 4}, keys: 3, rate: 30/s, retry: same_id}

background:
  every: {exp: 500ms}
  crash: {node: any, for: {uniform: [0.5x, 3x]}}
  pause: {node: any, for: {exp: 800ms}}
  partition: {split: {choose: [isolate_one, halves, bridge, ring, one_way]}, for: {exp: 2s}}
  slow_disk: {node: any, fsync: {exp: 40ms}, for: 2s}
  duplicate: {rate: 20%, for: 2s}
  keep_quorum: false

steps:
  - until: {leader: one}
    within: 20s
  - run: 5s
  - clear_faults: true
  - until: {converged: true}
    within: 20s

expect:
  - {fresh_write: ok, fresh_read: ok}
  - {linearizable: true}
  - {exactly_once: true}
