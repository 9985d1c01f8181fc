# A bad connector makes a link drop over and over. Each time, a follower loses contact with the leader and could start
# an election when the link comes back. Each time, the leader also has to work out which entries the follower has. None
# of this should disrupt the other servers.
name: flapping-link
about: >
  A follower with a flapping link doesn't disrupt the cluster. It repeatedly loses contact with the leader, sometimes
  for less than an election timeout and sometimes for more. The leader doesn't change, and the follower quickly catches
  up.
paper: "Raft dissertation section 9.6 (pre-vote); section 5.3 (the leader finds where the logs match)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], prevote: true}

steps:
  - until: {leader: one}
    as: chief
  - put: {count: 20, clients: 1}
    via: chief
    wait: false

  - isolate: follower:1
    as: loose
  - run: 300ms
    throughout: {leader: chief, term: unchanged}
  - heal: all
  - run: 100ms
    throughout: {leader: chief, term: unchanged}
  - isolate: loose
  - run: 2s
    throughout: {leader: chief, term: unchanged}
  - heal: all
  - run: 100ms
    throughout: {leader: chief, term: unchanged}
  - isolate: loose
  - run: 1s
    throughout: {leader: chief, term: unchanged}
  - heal: all
  - until: {converged: true}
    within: 3s

expect:
  - {leader: chief}
  - {acked: present}
