name: zones
about: Uses the zone names and the attempts of 0.6.0.
cluster:
  leader: n1
  nodes:
    - {id: n1, zone: us-east-1a}
    - {id: n2, zone: EU_west.1}
    - {id: n3, zone: lab, product_zone: Basement of the lab}
network:
  zones: {us-east-1a-EU_west.1: {delay: 5ms}}
steps:
  - until: {leader: n1, converged: true}
  - attempt: {read: {path: color, stale: true, watch: 1s}}
    wait: false
  - attempt: {operator: {get: "/v1/var/color?index=1&wait=1s"}}
    wait: false
  - attempt: {write: {color: blue}}
  - crash: {zone: useast1a}
  - until: {leader: one}
  - attempt: {write: {color: red}}
