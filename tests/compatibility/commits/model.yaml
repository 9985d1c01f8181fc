name: model
about: A model with autopilot settings and a slow server.
cluster:
  product: nomad
  autopilot: {cleanup_dead_servers: false}
  nodes: [{id: n1}, {id: n2}, {id: n3, slow: true}]
steps:
  - until: {leader: one}
