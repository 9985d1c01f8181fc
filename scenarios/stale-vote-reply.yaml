# A vote is valid for one candidate in one term. If it arrives after the candidate has moved on to a later term, it must
# not count, because the voter may have voted for another candidate since then.
# With the bug: raftsim run stale-vote-reply -mutant=late-grants-counted
name: stale-vote-reply
about: >
  Votes that arrive a term too late don't elect a leader. All of a candidate's votes are held back until it campaigns
  again in the next term. Then the old votes from a majority are delivered.
paper: "Raft section 5.2 (leader election): at most one vote per term; section 5.1: replies from old terms are ignored"
needs: [virtual_time]
cluster: {nodes: 5, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  # n1 campaigns in term 1. Every server votes for it, but the votes are held back.
  - hold: {kind: vote-reply, to: n1, term: 1}
    as: late
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: candidate, term: 1}
    within: 100ms
  - until: {held: {late: 4}}
    within: 100ms

  # n1 campaigns again in term 2, and this time its requests are held back.
  - hold: {kind: vote, from: n1, term: 2}
    as: unheard
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: candidate, term: 2}
    within: 100ms
  - until: {held: {unheard: 4}}
    within: 100ms

  # Votes from term 1 don't count in term 2.
  - deliver: late
  - run: 100ms
    throughout: {leader: none}

  # When the term 2 requests finally arrive, n1 is elected.
  - deliver: unheard
  - until: {leader: n1, term: 2}
    within: 100ms
  - put: 10

expect:
  - {leader: n1, term: 2}
  - {acked: present}
