# The first picture of the guided tour. guided_tour/first_minute.js has its texts; each note is one of its stops.
name: one-server
about: A value on one server is lost with that server.

cluster: {nodes: 1}

steps:
  - until: {leader: one}
  - put: x=5
  - note: The server has the value.
  - crash: n1
    wipe: true
  - note: The value is gone.
