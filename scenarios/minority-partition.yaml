# Two of five servers are partitioned from the rest. The other three are a majority and keep working. The risk comes
# when the partition heals, because a server that had kept starting elections would come back with a high term and
# depose a healthy leader. With pre-vote, it first asks whether it could win. It can't, so its term doesn't change.
# With the bug: raftsim run minority-partition -mutant=force-without-a-word
name: minority-partition
about: >
  Two of five servers are partitioned off and rejoin without causing an election. The other three keep serving, and the
  minority can't elect a leader. When the partition heals, all servers follow the same leader in the same term.
paper: "Raft section 5.4 (a majority is enough); dissertation section 9.6 (pre-vote)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s], prevote: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    as: chief
  - put: 10

  - partition: [[follower:1, follower:2], [chief, follower:3, follower:4]]
  - put: {count: 10, clients: 2}
    via: chief

  # Wait long enough for both servers' election timers to expire several times.
  - run: 3s
    throughout:
      - {leader: chief, term: unchanged}

  - heal: all
  - run: 1s
    throughout:
      - {leader: chief, term: unchanged}
  - until: {converged: true}

expect:
  - {leader: chief, voters: 5}
  - {acked: present}
