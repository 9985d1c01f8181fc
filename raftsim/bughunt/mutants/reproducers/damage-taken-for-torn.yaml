# A bit flips in the middle of n3's log while n3 is down. The entries after it were acknowledged, so n3 must not
# truncate them and continue.
name: damage-taken-for-torn
about: A server with a flipped bit in its log refuses to start.
paper: "Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018; Raft Figure 2 (persistent state)"

cluster: {nodes: 3}

steps:
  - until: {leader: one}
  - put: 10
  - until: {converged: true}
  - crash: n3
  - disk: {node: n3, rot: 500}
  - restart: n3
    starts: false
  - until: {leader: one}
  - put: 1

expect:
  - {acked: present}
