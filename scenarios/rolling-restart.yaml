# A new version, kernel, or certificate means restarting every server, ideally without clients noticing. Restart one
# server at a time, and wait for it to catch up. Restart the leader last, after transferring leadership. Any other order
# causes unnecessary elections.
name: rolling-restart
about: >
  Every server is restarted while clients write, with the leader last. Leadership changes only once, without an election
  timeout, and no write is lost.
paper: "Raft dissertation section 3.10 (leadership transfer for maintenance); Nomad's upgrade guide"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
needs: [linearizable_reads]

steps:
  - until: {leader: one}
    as: chief
  - put: {count: 60, clients: 2}
    wait: false

  - crash: follower:1
    as: first
  - restart: first
  - until: {converged: true}
  - crash: follower:2
    as: second
  - restart: second
  - until: {converged: true}

  - transfer: first
  - until: {leader: one, not: [chief]}
    within: 500ms
    as: new
  - crash: chief
  - restart: chief
  - until: {converged: true}
  - put: 10

expect:
  - {leader: new, voters: 3}
  - {acked: present}
