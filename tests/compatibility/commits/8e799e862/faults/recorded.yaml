# Recorded from a live cluster.
name: stored
require_effects: false
cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
steps:
  - until: {leader: one}
  - put: 10
  - until: {leader: one}
  - transfer: n1
  - until: {leader: n1}
  - link: {from: [n1], to: [n2], cut: true}
  - run: 1.4s
  - heal: all
  - run: 2.8s
  - partition: [[n3], [n1, n2]]
  - run: 2.9s
  - link: {from: [n1], to: [n2], delay: 20ms, loss: 1%, bandwidth: 20mbit}
  - run: 2.9s
  - disk: {node: n2, slow: 2}
  - run: 2.9s
  - clock: {node: n2, rate: 1.5}
  - run: 2.9s
  - slow: {node: n1, apply: 1ms}
  - run: 2.3s
  - disk: {node: n3, rot: 100}
  - run: 1.7s
  - stop: n1
  - stop: n2
  - stop: n3
  - run: 1s
