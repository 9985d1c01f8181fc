# n2 is elected, and an operator immediately asks it to remove n1. Messages take 50 ms, so n2 hasn't committed an entry
# in its own term yet. There may be unfinished changes that it doesn't know about, so it must wait.
name: early-change
about: A new leader doesn't start a membership change until it has committed an entry in its own term.
paper: "Dissertation chapter 4, corrected in 2015: Ongaro, bug in single-server membership changes"

cluster: {nodes: 4, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}
network: {delay: 50ms}

steps:
  - run: 150ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader}
  - remove: n1
    via: n2
  - until: {converged: true, voters: 3}

expect:
  - {leader: n2}
