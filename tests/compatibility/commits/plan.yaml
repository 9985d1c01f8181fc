name: plan
about: The cluster whose maintenance plan is stored in plan.json.
cluster: {nodes: 5}
steps:
  - until: {leader: one}
