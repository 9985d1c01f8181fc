# A cable between two switches fails, and only one server, the bridge, can reach both sides. The old leader can reach
# only the bridge, so it has no majority. But its heartbeats keep the bridge from voting, and without the bridge, the
# other side has no majority either. In 2020, a fault like this took a control plane down for six hours. The fix is for
# a leader to step down when it doesn't hear from a majority.
# With the bug: raftsim run bridge -mutant=leader-without-quorum-stays
name: bridge
about: >
  A leader that can reach only one other server steps down so that the majority can elect a new one. One of the five
  servers is down. The leader reaches only the bridge, the bridge reaches every server, and the other two reach each
  other and the bridge. The three that form a majority elect a leader, and no further elections occur.
paper: "Raft dissertation section 6.2 (check quorum); openraft issue 2079; Howard and Abraham 2020, Raft does not guarantee liveness"

cluster: {nodes: 5, election: [500ms, 1s], prevote: true, check_quorum: true}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    as: old
  - put: 10
  - crash: follower:4
    as: dead

  - partition: [[old, follower:1], [follower:1, follower:2, follower:3]]
  - until: {leader: one, not: [old]}
    within: 10s
    as: new
  - put: 10
    via: new

  # The old leader only requests pre-votes, and doesn't get any, so the term doesn't change.
  - run: 5s
    throughout: {node: new, role: leader, term: unchanged}

  - heal: all
  - restart: dead
  - until: {converged: true}

expect:
  - {leader: new}
  - {acked: present}
