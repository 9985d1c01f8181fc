# n2's window allows only one Append in flight, and that Append is lost. The next heartbeat must detect the loss.
name: full-window-stays-full
about: A follower catches up even though every message in its window was lost.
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
