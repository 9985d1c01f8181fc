# The disks in a cluster run at different speeds. A write needs a majority, and in this implementation that majority
# always includes the leader. One slow follower therefore adds no latency, but a slow leader delays every write. The fix
# is to transfer leadership to another server.
# With the bug: raftsim run slow-disks -mutant=count-own-unsynced
name: slow-disks
about: >
  A slow disk is harmless on a follower, but on the leader it delays every write. Writes stay slow until leadership is
  transferred to a server with a healthy disk.
paper: "Raft section 5.3 (one slow server does not hold up a majority); dissertation section 10.2.1"

cluster: {nodes: 3, heartbeat: 100ms, election: [2s, 4s]}

steps:
  - until: {leader: one}
    as: chief
  - disk: {node: follower:1, slow: 300}
    as: lazy
  - put: 20
    via: chief
    within: 1s
  - disk: {node: lazy, repair: true}

  - disk: {node: chief, slow: 300}
  - put: 20
    via: chief
    wait: false
  - run: 1s
  - check: {node: chief, committed: "< 40"}

  - transfer: follower:2
    within: 20s
  - until: {leader: one, not: [chief]}
    as: new
  - put: 20
    via: new
    within: 1s
  - disk: {node: chief, repair: true}
  - until: {converged: true}

expect: {acked: present}
