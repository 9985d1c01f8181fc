name: removals
about: Uses the scenario keys of 0.5.0. Its traces have probes, removal records, and a stored commit index.
require_effects: false
cluster: {nodes: 4, leader: n1, pings: true, check_rules: true}
settings: {autopilot: true, dead_after: 3s}
steps:
  - until: {leader: n1, converged: true}
  - attempt: {write: {color: blue}}
    wait: false
  - attempt: {delete: color}
  - crash: n4
  - until: {leader: one, voters: 3}
    within: 30s
  - stop: n3
  - start: n3
  - restart: n4
  - run: 2s
  - attempt: {transfer: n2}
