# To replay: raftsim run raftsim-failures/Sharing.yaml -seed=0
name: program
require_effects: false
machine: "../tests/replicated/test_initial_state.py:Lists"
cluster: {nodes: 3, snapshot: {threshold: 2, trailing: 0, adaptive: true}, check_rules: true}
steps:
  - until: {leader: one}
    within: 60s
  - attempt: {command: "link {\"is_shared\":true}"}
    via: n2
    within: 30s
