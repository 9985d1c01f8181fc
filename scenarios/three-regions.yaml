# Five servers in three regions can survive the loss of an entire region. The cost is higher latency on every write,
# because the leader has to wait for the nearest majority. The leader's region therefore determines how long clients
# wait. Choose election timeouts as multiples of the round-trip time instead of copying them from a single-site cluster.
# With the bug: raftsim run three-regions -mutant=unheard-is-lost
name: three-regions
about: >
  A cluster that spans three regions survives the loss of the leader's region. Two servers are in Europe, two in
  America, and one in Asia, 45 to 110 ms apart. The European leader needs an American server for a quorum. When Europe
  loses power, it goes silent, so the others wait for an election timeout. The next leader needs all three of them.
paper: "Raft section 5.6 (broadcast time must be much shorter than the election timeout)"

cluster:
  nodes:
    - {id: eu1, zone: eu}
    - {id: eu2, zone: eu}
    - {id: us1, zone: us}
    - {id: us2, zone: us}
    - {id: ap1, zone: ap}
  heartbeat: 300ms
  election: [2s, 4s]
network:
  delay: 1ms
  zones:
    eu-us: {delay: {normal: [45ms, 3ms]}}
    eu-ap: {delay: {normal: [110ms, 8ms]}}
    us-ap: {delay: {normal: [80ms, 6ms]}}

steps:
  - until: {leader: one}
    within: 20s
  - transfer: eu1
  - until: {leader: eu1}
    within: 20s
  - put: {count: 20, clients: 4}
    via: eu1
    within: 2s

  - power_off: {zone_of: leader}
    as: region
  - until: {leader: one}
    within: 20s
  - put: {count: 20, clients: 4}

  - restart: region
  - until: {converged: true}

expect:
  - {voters: 5}
  - {acked: present}
