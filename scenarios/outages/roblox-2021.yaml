# Some Consul servers took far too long on each write, and the cluster was slow whenever one of them was the leader.
# Their heartbeats were on time, so no other server started an election. The workaround was to keep those servers from
# becoming leader. Here an operator transfers leadership to another slow server.
# Prevent it: raftsim run outages/roblox-2021 -set=steps.6.transfer=good
# Source: https://blog.roblox.com/2022/01/roblox-return-to-service-10-28-10-31-2021/
name: roblox-2021
about: >
  Two of five servers are slow to write, and the cluster is slow whenever one of them is the leader. Heartbeats arrive
  on time, so there's no election.
paper: "Roblox's post-mortem of October 2021"

cluster: {nodes: 5, heartbeat: 100ms, election: [1s, 2s]}
clients:
  - {name: app, count: 2, mix: {put: 1}, keys: 2, rate: 20/s}

steps:
  - until: {leader: one, converged: true}
    as: chief
  - pick: follower:1
    as: second
  - pick: follower:2
    as: good
  - disk: {node: [chief, second], slow: 2000}
  - run: 5s
  - transfer: second
    within: 30s
    retry: 10m  # The transfer can time out while the slow disk saves its vote, and another server then wins.
  - run: 30s
  - disk: {node: [chief, second], repair: true}
  - until: {converged: true}

expect: {acked: present}
