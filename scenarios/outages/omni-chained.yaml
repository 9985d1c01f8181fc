# Three servers form a chain, so the two at the ends can't reach each other. One end is the leader, and the other end
# receives no heartbeats. The leader is stable as long as pre-vote is on and the middle server refuses to vote while
# it's in contact with a leader. Without those safeguards, the leader is deposed even though it has a majority.
# See the outage: raftsim run outages/omni-chained -set=cluster.prevote=false -set=settings.stickiness=false
# Source: https://omnipaxos.com/blog/how-omnipaxos-handles-partial-connectivity-and-why-other-protocols-cant/
name: omni-chained
about: >
  Three servers in a chain keep their leader, which is at one end. The server at the other end can't reach the leader,
  but its neighbor can and refuses to vote.
paper: "Omni-Paxos (EuroSys 2023), the chained scenario; Raft dissertation sections 4.2.3 and 9.6"

cluster: {nodes: 3, prevote: true, pings: true}

steps:
  - until: {leader: one}
    as: chief
  - run: 1s
  - partition: [[chief, follower:1], [follower:1, follower:2]]
  - run: 20s
  - put: 10
    via: chief
    acked: ">= 0"
  - heal: all
  - until: {converged: true}

expect: {leader: one}
