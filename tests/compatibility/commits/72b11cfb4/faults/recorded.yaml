# Recorded from a live cluster.
# Format: raftsim.scenario/2
name: stored
require_effects: false
cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
steps:
  - until: {leader: one}
  - put: 10
  - until: {leader: one}
  - transfer: n2
  - until: {leader: n2}
  - link: {from: [n1], to: [n2], cut: true}
  - run: 700ms
  - heal: all
  - run: 1.6s
  - partition: [[n3], [n1, n2]]
  - run: 1.8s
  - link: {from: [n1], to: [n2], delay: 20ms, loss: 1%, bandwidth: 20mbit}
  - run: 1.7s
  - disk: {node: n2, slow: 2}
  - run: 1.8s
  - clock: {node: n2, rate: 1.5}
  - run: 1.9s
  - slow: {node: n1, apply: 1ms}
  - run: 2.4s
  - disk: {node: n3, rot: 100}
  - run: 1.4s
  - stop: n1
  - stop: n2
  - stop: n3
  - run: 3s
  - run: 1s
