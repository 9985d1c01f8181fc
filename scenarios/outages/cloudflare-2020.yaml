# A switch partially failed. One etcd server lost its link to the leader and campaigned over and over, while the other
# follower could still reach the leader. Without pre-vote, each election increases the term, and the leader steps down
# as soon as it sees the higher term. With pre-vote, the server first requests pre-votes, and the others reject them
# because they have a leader.
# Prevent it: raftsim run outages/cloudflare-2020 -set=cluster.prevote=true
# Source: https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/
name: cloudflare-2020
about: >
  One bad link between two of three servers repeatedly deposes the leader. Each time the link briefly recovers, the
  leader sees a higher term and steps down.
paper: "Cloudflare's post-mortem of 2 November 2020; Raft dissertation section 9.6 (pre-vote)"

cluster: {nodes: 3, prevote: false, pings: true}
clients:
  - {name: api, count: 2, keys: 2, rate: 20/s}

steps:
  - until: {leader: one, converged: true}
    as: chief
  - pick: follower:1
    as: middle
  - pick: follower:2
    as: behind
  - run: 1s

  - repeat: 4
    steps:
      - partition: [[chief, middle], [middle, behind]]
      - run: 3s
      - heal: all
      - run: 2s
  - until: {converged: true}

expect: {acked: present}
