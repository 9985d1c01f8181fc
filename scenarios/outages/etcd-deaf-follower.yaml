# A member stopped receiving a healthy leader's heartbeats and started an election. The leader ignored the vote request,
# but it still stepped down because the member's next response had a higher term.
# Prevent it: raftsim run outages/etcd-deaf-follower -set=cluster.prevote=true
# Source: https://github.com/etcd-io/etcd/issues/13346
name: etcd-deaf-follower
about: >
  A follower that can send but not receive deposes a healthy leader when its link recovers. Without pre-vote, it keeps
  increasing its term the whole time.
paper: "etcd issue 13346; Raft dissertation section 9.6 (pre-vote)"

cluster: {nodes: 3, prevote: false}

steps:
  - until: {leader: one}
  - put: 10
  - pick: follower:1
    as: deaf
  - repeat: 3
    steps:
      - link: {from: {others: deaf}, to: deaf, cut: true}
      - run: 5s
      - heal: all
      - run: 3s
  - until: {converged: true}

expect: {acked: present}
