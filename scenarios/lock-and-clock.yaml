# etcd once timed its leases with the wall clock. A clock correction could then expire a lease early, while its holder
# was still working. raftsim servers use a clock that can't be set. If that clock jumps anyway, the leader steps down,
# and the next leader gives every holder its full TTL again.
name: lock-and-clock
about: >
  A one-minute lock survives a ten-minute jump in the leader's clock. Another worker can't acquire the lock until its
  holder releases it.
paper: "etcd issues 6700 and 12291: leases expire according to the wall clock"

cluster: {nodes: 3}

steps:
  - until: {leader: one}
    as: chief
  - operator: {put: /v1/var/job?lock-acquire, send: {Items: {owner: a}, Lock: {TTL: 60s, LockDelay: 1s}}}
    keep: {lock: Lock.ID}
  - clock: {node: chief, jump: 10m}
  - run: 5s
  - until: {leader: one}
  - operator: {put: /v1/var/job?lock-acquire, send: {Items: {owner: b}, Lock: {TTL: 60s, LockDelay: 1s}}}
    status: 409
  - operator: {put: /v1/var/job?lock-release, send: {Lock: {ID: "${lock}"}}}
  - operator: {put: /v1/var/job?lock-acquire, send: {Items: {owner: b}, Lock: {TTL: 60s, LockDelay: 1s}}}

expect: {leader: one}
