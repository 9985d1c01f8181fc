# Power returns to the whole building. Five servers start at the same moment, and all the clients send requests at once
# and keep retrying. If the backlog overwhelmed each newly elected leader, the cluster would never come up.
name: thundering-herd
about: >
  Five servers start simultaneously under full load and elect a stable leader. Sixty-four clients are waiting to write,
  and the first leader works through the entire backlog.
paper: "Raft section 5.2 (randomized timeouts); metastable failures, Bronson et al., HotOS 2021"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - power_off: all
  - restart: all
  - put: {count: 64, keys: 64, clients: 64}
    wait: false
  - until: {leader: one}
    within: 5s
    as: chief
  - run: 1s
    throughout: {leader: chief, term: unchanged}
  - until: {converged: true, committed: ">= 66"}

expect:
  - {leader: chief, voters: 5}
  - {acked: present}
