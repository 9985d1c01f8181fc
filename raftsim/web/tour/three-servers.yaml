# The guided tour's second lesson. Each note is a stop, and the captions are in guided_tour/first_minute.js. The web UI
# plays this run in real time, so the network and timers are slowed down enough to watch.
name: three-servers
about: A value stored on three servers survives the loss of one server.

cluster: {nodes: 3, heartbeat: 700ms, election: [1500ms, 4s], prevote: false}
settings: {fast_failover: false, stickiness: false}
network: {delay: 300ms}

steps:
  - crash: n1  # start n1 late so that its timer is visibly different from n3's
  - run: 1s
  - restart: n1
  - run: 1ms
  - note: The timers differ.
  - until: {leader: one}
    as: first
  - note: The first candidate is the leader.
  - put: x=5
    via: first
  - until: {converged: true}
  - run: 700ms  # wait for one more heartbeat, which resets the timers to visibly different values
  - note: All three servers have the value.
  - crash: first
  - until: {leader: one}
  - note: Another server has taken over.
