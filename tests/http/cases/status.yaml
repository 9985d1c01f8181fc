leader:
  ask: GET /v1/status/leader
  dialect: [2, 3]
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  json: !like '^(\[[0-9a-f:]+\]|[0-9.]+):[0-9]+$'

leader-eq-config:
  ask: GET /v1/status/leader
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  json: '<leader.addr>'

leader-post:
  ask: POST /v1/status/leader
  dialect: [2, 3]
  status: 405
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

leader-no-leader:
  ask: GET /v1/status/leader
  at: no-leader
  status: 500
  text: No cluster leader
  within: 9.5
  after: 4.5
  waits: true

leader-no-leader-stale:
  ask: GET /v1/status/leader?stale
  at: no-leader
  status: 200
  text: '""'
  within: 4

leader-acl-anon:
  ask: GET /v1/status/leader
  at: acl
  status: 200
  json: !like '^(\[[0-9a-f:]+\]|[0-9.]+):[0-9]+$'

leader-acl-bad-token:
  ask: GET /v1/status/leader
  at: acl
  headers: {X-Nomad-Token: '11111111-2222-3333-4444-555555555555'}
  status: 200
  json: !like '^(\[[0-9a-f:]+\]|[0-9.]+):[0-9]+$'

peers:
  ask: GET /v1/status/peers
  at: three
  dialect: [2, 3]
  first:
    - {ask: GET /v1/operator/raft/configuration, as: configuration}
  status: 200
  has: {Content-Type: application/json}
  holds:
    - "body == [s['Address'] for s in configuration['Servers']]"
    - "len(body) == 3"

peers-no-leader-stale:
  ask: GET /v1/status/peers?stale=
  at: no-leader
  status: 200
  holds: "len(body) == 3"

regions:
  ask: GET /v1/regions
  dialect: [2, 3]
  status: 200
  has: {Content-Type: application/json}
  text: '["global"]'

regions-region-param-ignored:
  ask: GET /v1/regions?region=nowhere
  dialect: [2, 3]
  status: 200
  text: '["global"]'

regions-no-leader:
  ask: GET /v1/regions
  at: no-leader
  status: 200
  text: '["global"]'
  within: 4

regions-post:
  ask: POST /v1/regions
  dialect: [2, 3]
  status: 405
  text: Invalid method

leader-head:
  ask: HEAD /v1/status/leader
  dialect: [2, 3]
  status: 405
  has: {Content-Type: text/plain; charset=utf-8}
  text: ""

leader-unknown-region:
  ask: GET /v1/status/leader?region=nowhere
  status: 500
  text: No path to region

leader-stale-follower:
  ask: GET /v1/status/leader?stale
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  json: <leader.addr>
  eventually: true

peers-no-index:
  ask: GET /v1/status/peers
  status: 200
  has: {X-Nomad-Index: ~, X-Nomad-Knownleader: ~, X-Nomad-Lastcontact: ~}
  json: [<leader.addr>]

peers-count-non-voters:
  ask: GET /v1/status/peers
  at: stranger
  status: 200
  json: [<leader.addr>, <closed_addr>]

peers-put:
  ask: PUT /v1/status/peers
  dialect: [2, 3]
  status: 405
  text: Invalid method

peers-no-leader:
  ask: GET /v1/status/peers
  at: no-leader
  status: 500
  text: No cluster leader
  after: 4.5
  within: 9.5
  waits: true

regions-bad-stale:
  ask: GET /v1/regions?stale=maybe
  status: 400
  like: ^Expect `true`

regions-delete:
  ask: DELETE /v1/regions
  status: 405
  text: Invalid method
