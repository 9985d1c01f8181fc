headers-on-errors-too:
  ask: GET /v1/nope
  status: 404
  has: {Raftsim: '1', X-Raft-Term: !like '^[1-9]\d*$', X-Raft-Commit-Index: !like '^[1-9]\d*$'}

status-of-a-leader:
  ask: GET /v1/raftsim/status
  at: three
  to: leader
  status: 200
  has: {Content-Type: application/json}
  part:
    id: <leader.id>
    role: leader
    term: !above 0
    leader: <leader.id>
    commit_index: !above 0
    applied_index: !above 0
    last_log_index: !above 0
    last_log_term: !above 0
    snapshot_index: 0
    configuration: {index: !above 0, committed: true, servers: !with {id: <follower.id>, voter: true}}
    followers: !with
      id: <follower.id>
      match_index: !above 0
      next_index: !above 1
      state: !is string
      last_contact_s: !is number

status-of-a-follower:
  ask: GET /v1/raftsim/status
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  part: {id: <follower.id>, role: follower, leader: <leader.id>, followers: []}

status-without-a-leader:
  ask: GET /v1/raftsim/status
  at: no-leader
  status: 200
  part: {leader: ~}
  within: 4

outcome-of-a-refusal:
  ask: DELETE /v1/operator/raft/peer?id=nope
  status: 500
  has: {X-Raft-Outcome: refused}

no-such-page:
  ask: GET /v1/raftsim/
  status: 404
  text: ""
