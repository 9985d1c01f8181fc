# n2 gets one Append at a time, and that one is lost. The next heartbeat must show it.
name: full-window-stays-full
about: A follower whose window is full of lost messages gets what it lacks.
paper: "Dissertation section 10.2.1 (pipelining)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {max_inflight_appends: 1, stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - hold: {kind: append, from: n1, to: n2}
    as: lost
  - put: 1
    via: n1
  - until: {held: lost}
  - drop: lost
  - put: 1
    via: n1
  - until: {converged: true}
    within: 3s

expect:
  - {acked: present}
