# Three new servers have joined three old ones, and an operator deletes all the old servers at once. But a majority of
# six voters is four, and only three are left. There's no leader, and removing the dead servers requires one. Even
# listing the peers fails, except as a stale read. The safe order is to add the new servers, remove the old ones from
# the configuration one at a time, and only then shut them down.
# With the bug: raftsim run blue-green-6 -mutant=half-of-the-votes
name: blue-green-6
about: >
  A six-server cluster loses three servers at once, and with them its quorum. It can't accept any changes, but the
  survivors still serve stale reads. The old servers are restarted and then removed one at a time.
paper: "hashicorp/nomad issue 4232 (six servers, three destroyed); Raft section 6"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one, voters: 3}
  - put: 10
  - join: 3
    as: green
  - until: {voters: 6, converged: true}

  # Delete the old servers too early.
  - power_off: {others: green}
    as: blue
  - until: {leader: none}
    within: 5s
  - run: 4s  # Until their election timeouts expire, the new servers still forward requests to the silent leader.
  - operator: {node: green, delete: "/v1/operator/raft/peer?id=${blue}"}
    status: 500
    body: No cluster leader
    retry: 5s
  - operator: {node: green, get: /v1/operator/raft/configuration?stale}
    status: 200

  # Restarting the old servers restores quorum. This time, do it in the right order.
  - restart: blue
  - until: {converged: true}
  - transfer: green
  - until: {leader: one, not: [blue]}
  - remove: blue
  - until: {voters: 3, converged: true}
  - power_off: blue
  - put: 10
    via: leader

expect:
  - {voters: 3}
  - {acked: present}
