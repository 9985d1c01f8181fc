# This is how to recover from losing a majority. Two of the three servers are permanently lost, along with their disks.
# The third has every committed entry but can't serve requests, because it can't tell whether the others are still
# running elsewhere. The operator knows that they aren't, and writes a peers.json file that makes this server the only
# member the next time it starts. New servers then join one at a time.
#
# This is a last resort. Entries that the survivor never received are lost, and if another server were still running,
# you'd have two clusters. As long as you have a majority, remove dead servers through the API instead.
name: outage-recovery
about: >
  A cluster that lost two of its three disks is recovered from the third with peers.json. Every entry that the survivor
  knew to be committed is preserved. Two new servers join, bringing the cluster back to three voters.
paper: "Nomad's outage recovery guide; hashicorp/nomad issues 6564 and 25107, on common misunderstandings of peers.json"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - put: 20
  - until: {converged: true}
  - pick: follower:1
    as: survivor
  - power_off: {others: survivor}
    as: lost
  - wipe: lost
  - run: 4s  # The survivor only notices when its election timeout expires.

  # The survivor rejects all changes, but it still serves stale reads.
  - operator: {node: survivor, delete: "/v1/operator/raft/peer?id=${lost}"}
    status: 500
    body: No cluster leader
    retry: 10s
  - operator: {node: survivor, get: "/v1/operator/raft/configuration?stale"}

  - stop: survivor
  - peers_json: {node: survivor, voters: [survivor]}
  - start: survivor
  - until: {leader: survivor, voters: 1}
    within: 5s
  - join: 2
  - until: {voters: 3, converged: true}
  - put: 10

expect:
  - {committed_survives: {on: survivor}}
  - {peers_json: consumed}
  - {acked: present}
