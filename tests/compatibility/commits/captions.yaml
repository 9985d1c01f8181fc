name: captions
about: A lecture with every kind of caption.
cluster: {nodes: 3}
steps:
  - say: Three servers start.
  - ask: Which server wins the election?
  - until: {leader: one}
  - note: The first server to time out usually wins.
