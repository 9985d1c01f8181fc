# The leader n1 is removed, and n2 and n3 stay, so both must hold the entry. n3 receives it later. n1 and n2 are no
# majority of the remaining servers.
name: removed-leader-counts-itself
about: A leader commits its own removal when a majority of the others has it.
paper: "Dissertation section 4.2.2: it does not count itself in majorities"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - link: {from: n1, to: n3, clog: 300ms}
  - remove: n1
    via: n1
  - until: {leader: one, not: [n1], voters: 2}
  - put: 1
    via: leader

expect:
  - {acked: present}
