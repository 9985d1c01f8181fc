# The leader n1 is isolated, so it can't commit anything. It accepts about 30 of the 64 writes, which reaches the
# 2000-byte limit, and rejects the rest.
name: log-without-limit
about: A leader that can't commit rejects writes once its uncommitted entries reach the limit.

cluster: {nodes: 3, election: [500ms, 1s], check_quorum: false}
settings: {max_uncommitted_bytes: 2000}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n1
  - put: {count: 64, keys: 64, clients: 64}
    via: n1
    wait: false
  - run: 200ms
    throughout: {node: n1, last_index: "<= 50"}
  - check: {node: n1, last_index: ">= 20"}
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
