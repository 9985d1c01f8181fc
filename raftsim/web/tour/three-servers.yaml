# The first minute of the guided tour. guided_tour/first_minute.js has its texts; each note is one of its stops. The page
# plays this run in real time, so the network and the timers are slow enough to be watched.
name: three-servers
about: A value on three servers survives the loss of one.

cluster: {nodes: 3, heartbeat: 700ms, election: [1500ms, 4s], prevote: false}
settings: {fast_failover: false, stickiness: false}
network: {delay: 300ms}

steps:
  - crash: n1  # it starts late, so that its timer differs clearly from that of n3
  - run: 1s
  - restart: n1
  - run: 1ms
  - note: The timers differ.
  - until: {leader: one}
    as: first
  - note: The first candidate leads.
  - put: x=5
    via: first
  - until: {converged: true}
  - run: 700ms  # one more heartbeat: the timers that it starts differ clearly
  - note: All have the value.
  - crash: first
  - until: {leader: one}
  - note: Another server leads.
