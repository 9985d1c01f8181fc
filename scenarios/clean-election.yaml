# This is an ordinary election. Five servers start simultaneously, each with a random election timeout. The server with
# the shortest timeout requests votes and wins before any other timer expires. Nearly all elections go this way, with
# one timeout, one term, and one leader. After that, the leader just sends heartbeats.
# With the bug: raftsim run clean-election -mutant=pre-votes-counted
name: clean-election
about: >
  Five servers start together and elect a leader within a few election timeouts. The leader's heartbeats prevent any
  further elections, so the term doesn't change.
paper: "Raft section 5.2 (leader election), Figure 4"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    within: 3s
    as: chief
  - check:
      - {leader: chief, term: "<= 3"}

  # Heartbeats arrive long before any election timer expires.
  - run: 3s
    throughout:
      - {leader: chief, term: unchanged}
  - put: 10
  - until: {converged: true}

expect:
  - {leader: chief, voters: 5}
  - {acked: present}
