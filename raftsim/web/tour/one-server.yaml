# The guided tour's first lesson. Each note is a stop, and the captions are in guided_tour/first_minute.js.
name: one-server
about: A value stored on a single server is lost when that server fails.

cluster: {nodes: 1}

steps:
  - until: {leader: one}
  - put: x=5
  - note: The server has the value.
  - crash: n1
    wipe: true
  - note: The value is gone.
