# A bit flips on disk in the middle of the log. A server that mistook the corruption for the end of the log would
# truncate all later entries, including acknowledged ones, and then vote without them. It must distinguish corruption
# from a torn write and refuse to start. The copies on the other servers are intact.
# With the bug: raftsim run bit-rot -mutant=damage-taken-for-torn
name: bit-rot
about: >
  A server with a flipped bit in its log refuses to start. The other servers keep serving, and an operator removes the
  corrupt server from the cluster.
paper: "Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018; Raft Figure 2 (persistent state)"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    as: chief
  - put: 20
  - until: {converged: true}
  - crash: follower
    as: rotten
  - disk: {node: rotten, rot: 704}  # A multiple of 8 is never the padding between two records.
  - restart: rotten
    starts: false

  - put: 10
    via: chief
  - remove: rotten
  - until: {voters: 2}
  - put: 10
    via: chief

expect:
  - {leader: chief}
  - {acked: present}
