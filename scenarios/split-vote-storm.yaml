# Random election timeouts help only if their range is wide enough. If every server starts an election before any vote
# request arrives, each votes for itself and none wins the term. Here clock jumps force that to happen three times. Then
# the random timeouts take over again, and their range is much wider than the message delay.
name: split-vote-storm
about: >
  Seven servers campaign at the same instant, three times in a row, and none of them can win. Once their timeouts are
  random again, they quickly elect a leader.
paper: "Raft section 9.3, Figure 16 (too little randomness leads to split votes); section 5.6 (timing requirement)"

# The delay is long because on a busy machine, the live servers' clocks can jump hundreds of milliseconds apart.
cluster: {nodes: 7, heartbeat: 500ms, election: [2500ms, 5s], prevote: false}
network: {delay: [400ms, 450ms]}

steps:
  - run: 50ms
  - clock: {node: all, jump: 10s}
  - run: 50ms
    throughout: {leader: none}
  - clock: {node: all, jump: 10s}
  - run: 50ms
    throughout: {leader: none}
  - clock: {node: all, jump: 10s}
  - run: 50ms
    throughout: {leader: none}
  - check: {node: all, term: ">= 3"}

  - until: {leader: one, term: ">= 4"}
    within: 100s
  - put: 2

expect: {acked: present}
