# The leader n2 is in the middle of every list of the three servers. Its followers don't receive its first entry.
name: unsorted-quorum
about: A leader can't commit on its own, regardless of its position in the list of voters.
paper: "Raft section 5.3: an entry is committed once it is on a majority of the servers"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - hold: {kind: append, from: n2}
    as: unsent
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader}
  - until: {held: {unsent: 2}}
  - run: 50ms
    throughout: {node: n2, committed: 0}
  - deliver: unsent
  - put: 1
    via: n2

expect:
  - {leader: n2}
  - {acked: present}
