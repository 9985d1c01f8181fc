# The leader n1 is removed, leaving n2 and n3, so both of them must have the entry before it's committed. n3 receives it
# late. Until then, only n1 and n2 have it, and they aren't a majority of the remaining servers.
name: removed-leader-counts-itself
about: A leader commits its own removal only once a majority of the other servers have the entry.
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
