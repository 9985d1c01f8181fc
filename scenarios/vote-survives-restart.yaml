# Each server votes once per term, so a term has at most one leader. A server that lost its vote in a crash could vote
# for a second candidate. That's why it writes the vote to disk before replying.
# With the bug: raftsim run vote-survives-restart -mutant=promise-before-sync
# With the bug: raftsim run vote-survives-restart -mutant=vote-forgotten
name: vote-survives-restart
about: >
  A server that crashes after voting doesn't vote again in the same term. After it restarts, it rejects another
  candidate's request, so the term has only one leader.
paper: "Raft Figure 2 (votedFor is persistent); section 5.2 (at most one vote per term)"
needs: [virtual_time]
cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  # n1 and n2 both campaign in term 1, but n2's requests are delayed.
  - hold: {kind: vote, from: n2}
    as: late
  - clock: {node: n2, jump: 2s}
  - until: {held: {late: 2}}
    within: 100ms
  - hold: {kind: [heartbeat, append], from: n1}
    as: news
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: leader, term: 1}
    within: 100ms

  - crash: n3
  - restart: n3
  - deliver: late
  - run: 100ms
    throughout: {node: n1, role: leader, term: 1}
  - check: {node: n2, role: candidate, term: 1}

  - deliver: news
  - until: {converged: true}
  - put: 10

expect: {acked: present}
