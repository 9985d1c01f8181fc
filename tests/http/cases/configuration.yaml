single-shape:
  ask: GET /v1/operator/raft/configuration
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  json:
    Index: !above 0
    Servers:
      - Address: !like '^(\[[0-9a-f:]+\]|[0-9.]+):[0-9]+$'
        ID: !like '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$'
        Leader: true
        Node: !like '^.+\.global$'
        RaftProtocol: !like '^[23]$'
        Voter: true

no-meta-headers:
  ask: GET /v1/operator/raft/configuration
  dialect: [2, 3]
  status: 200
  has: {X-Nomad-Index: ~, X-Nomad-Knownleader: ~, X-Nomad-Lastcontact: ~}

3-one-leader:
  ask: GET /v1/operator/raft/configuration
  at: three
  dialect: [2, 3]
  status: 200
  holds:
    - "len(body['Servers']) == 3"
    - "sum(s['Leader'] for s in body['Servers']) == 1"
    - "all(s['Voter'] for s in body['Servers'])"
    - "len({s['ID'] for s in body['Servers']}) == len({s['Address'] for s in body['Servers']}) == 3"

stale-empty-value:
  ask: GET /v1/operator/raft/configuration?stale
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  part: {Servers: [!any x, !any x, !any x]}

stale-true:
  ask: GET /v1/operator/raft/configuration?stale=true
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  part: {Servers: [!any x, !any x, !any x]}

no-leader-stale:
  ask: GET /v1/operator/raft/configuration?stale
  at: no-leader
  status: 200
  holds:
    - "len(body['Servers']) == 3"
    - "not any(s['Leader'] for s in body['Servers'])"
  within: 4

no-leader-stale-false:
  ask: GET /v1/operator/raft/configuration?stale=false
  at: no-leader
  status: 500
  text: No cluster leader
  waits: true

post:
  ask: POST /v1/operator/raft/configuration
  dialect: [2, 3]
  status: 405
  has: {Content-Type: ~}
  text: ""

delete:
  ask: DELETE /v1/operator/raft/configuration
  dialect: [2, 3]
  status: 405
  text: ""

unknown-node-name:
  ask: GET /v1/operator/raft/configuration
  at: stranger
  status: 200
  part: {Servers: !with {Node: '(unknown)', RaftProtocol: unknown}}

acl-anon:
  ask: GET /v1/operator/raft/configuration
  at: acl
  status: 403
  has: {Content-Type: text/plain; charset=utf-8}
  text: Permission denied

acl-client:
  ask: GET /v1/operator/raft/configuration
  at: acl
  headers: {X-Nomad-Token: '<operator_write>'}
  status: 403
  text: Permission denied

acl-mgmt:
  ask: GET /v1/operator/raft/configuration
  at: acl
  headers: {X-Nomad-Token: '<mgmt>'}
  status: 200
  part: {Servers: [!any x]}

acl-unknown-token:
  ask: GET /v1/operator/raft/configuration
  at: acl
  headers: {X-Nomad-Token: '11111111-2222-3333-4444-555555555555'}
  status: 403
  text: Permission denied

acl-malformed-token:
  ask: GET /v1/operator/raft/configuration
  at: acl
  headers: {X-Nomad-Token: not-a-uuid}
  status: 403
  text: Permission denied

shape-of-the-older-dialect:
  ask: GET /v1/operator/raft/configuration
  dialect: 2
  status: 200
  json:
    Index: !above 0
    Servers:
      - {Address: <leader.addr>, ID: <leader.addr>, Leader: true, Node: <leader.name>, RaftProtocol: 2, Voter: true}

the-older-dialect-for-clients-in-go:
  ask: GET /v1/operator/raft/configuration
  dialect: 2
  headers: {User-Agent: Go-http-client/1.1}
  status: 200
  part: {Servers: [{ID: <leader.addr>, RaftProtocol: '2'}]}

key-order:
  ask: GET /v1/operator/raft/configuration
  status: 200
  like: '^\{"Index":\d+,"Servers":\[\{"Address":".+","ID":".+","Leader":true,"Node":".+","RaftProtocol":"3","Voter":true\}\]\}$'

what-follows-the-word-is-nothing:
  ask: GET /v1/operator/raft/configurations/of
  dialect: [2, 3]
  status: 200

nothing-of-the-kind:
  ask: GET /v1/operator/raft/
  status: 404
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

upper-case:
  ask: GET /v1/operator/raft/Configuration
  status: 404
  text: Invalid method

head:
  ask: HEAD /v1/operator/raft/configuration
  status: 405
  has: {Content-Type: ~}

put:
  ask: PUT /v1/operator/raft/configuration
  status: 405
  has: {Content-Type: ~}
  text: ""

never-blocks:
  ask: 'GET /v1/operator/raft/configuration?index=99999&wait=5m'
  status: 200

stale-false-at-a-follower:
  ask: 'GET /v1/operator/raft/configuration?stale=0'
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  holds: "sum(s['Leader'] for s in body['Servers']) == 1"

dead-servers-keep-their-names:
  ask: GET /v1/operator/raft/configuration
  at: one-dead
  status: 200
  holds: "next(s for s in body['Servers'] if s['ID'] == '<dead.id>')['Node'] == '<dead.name>'"
