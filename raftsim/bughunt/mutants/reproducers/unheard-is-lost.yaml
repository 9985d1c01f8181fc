# A round trip takes 160 ms, and the leader checks its quorum every 100 ms. It must give the followers time to reply.
name: unheard-is-lost
about: A new leader doesn't step down before its followers have had time to reply.
paper: "Dissertation section 6.2: a leader steps down if an election timeout elapses without a quorum"

cluster: {nodes: 3, election: [500ms, 1s], heartbeat: 100ms}
network: {delay: 80ms}

steps:
  - until: {leader: one}
  - run: 1s
    throughout: {leader: one, term: unchanged}
  - put: 1
    via: leader

expect:
  - {acked: present}
