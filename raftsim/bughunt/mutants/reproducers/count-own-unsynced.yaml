# The leader's disk hangs and n3 is isolated, so the new entry is only on n2's disk. That isn't a majority.
name: count-own-unsynced
about: A leader whose disk hangs can't commit with only one of its two followers.
paper: "Raft section 5.3 (an entry is committed once a majority has it); dissertation section 10.2.1"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n3
  - disk: {node: n1, stall: 300ms}
  - put: 1
    via: n1
    wait: false
  - until: {node: n2, last_index: 3}
  - run: 100ms
    throughout: {node: n1, committed: 2}
  - until: {node: n1, committed: 3}
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
