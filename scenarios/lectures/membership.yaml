# Joint consensus replaces two of the three servers in a single change. The entry that completes the change is held back
# so that the class can see both majorities side by side.
name: membership
about: >
  New members. During a membership change, every decision needs a majority of both the old and the new members.
paper: "Raft section 6 (cluster membership changes), Figure 11"

cluster: {nodes: 3, leader: n1, heartbeat: 100ms, election: [500ms, 1s]}
settings: {autopilot: false}

steps:
  - until: {leader: n1, voters: 3}
  - say: With three servers, a majority is two. We want to replace n2 and n3 with two new servers.
  - join: {count: 2, voter: false}
    as: fresh
  - until: {converged: true}
  - run: 500ms  # the leader treats the new servers as lagging until it hears from them again
  - say: "{fresh} join as non-voters and copy the whole log first."
  - ask: Why not just swap the member list on every server?
  - note: >
      The servers can't all switch at the same instant. n2 and n3 are a majority of the old list, and n4 and n5 are a
      majority of the new one. Each pair could elect a leader.
  - hold: {kind: append, from: n1, to: [n2, n3]}
    as: old-majority
  - change: {n4: voter, n5: voter, n2: remove, n3: remove}
    wait: false
  - until: {held: {old-majority: 2}}
  - until: {node: n4, last_index: "== n1.last_index"}
  - until: {node: n5, last_index: "== n1.last_index"}
  - run: 5ms
  - say: >
      The change is a log entry. While it's in progress, both lists apply, so a decision needs two of the old members
      and two of the new ones.
  - ask: All the new members have the entry. Is it committed?
  - note: No. n1 is the only old member that has it.
  - deliver: old-majority
  - until: {leader: one, voters: 3, converged: true}
    within: 5s
  - say: It takes a majority of both. Now only the new members count, and n2 and n3 can be shut down.

expect: {voters: 3}
