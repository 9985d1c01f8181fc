method-post:
  ask: POST /v1/operator/raft/peer?id=nope
  dialect: [2, 3]
  status: 404
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

method-head:
  ask: HEAD /v1/operator/raft/peer?id=nope
  dialect: [2, 3]
  status: 404
  text: ""

method-patch:
  ask: PATCH /v1/operator/raft/peer?id=nope
  dialect: [2, 3]
  status: 404
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

neither:
  ask: DELETE /v1/operator/raft/peer
  dialect: 2
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: 'Must specify either ?id with the server''s ID or ?address with IP:port of peer to remove'

both:
  ask: 'DELETE /v1/operator/raft/peer?id=a&address=b'
  dialect: 2
  status: 400
  text: Must specify only one of ?id or ?address

id-not-found-via-follower:
  ask: DELETE /v1/operator/raft/peer?id=nope
  at: three
  to: follower
  dialect: [2, 3]
  status: 500
  text: 'rpc error: id "nope" was not found in the Raft configuration'

address-not-found-via-follower:
  ask: 'DELETE /v1/operator/raft/peer?address=9.9.9.9:1'
  at: three
  to: follower
  dialect: 2
  status: 500
  text: 'rpc error: address "9.9.9.9:1" was not found in the Raft configuration'

id-quoting:
  ask: 'DELETE /v1/operator/raft/peer?id=a%22b%5Cc%0Ad'
  to: leader
  dialect: [2, 3]
  status: 500
  text: 'id "a\"b\\c\nd" was not found in the Raft configuration'

address-prefix-no-match:
  ask: 'DELETE /v1/operator/raft/peer?address=localhost:4647'
  at: three
  to: leader
  dialect: 2
  status: 500
  text: 'address "localhost:4647" was not found in the Raft configuration'

last-voter-by-address:
  ask: 'DELETE /v1/operator/raft/peer?address=<leader.addr>'
  to: leader
  dialect: 2
  status: 500
  like: '^[Nn]eed at least one voter in configuration: \{\[\]\}$'

remove-follower-by-id:
  ask: 'DELETE /v1/operator/raft/peer?id=<follower.id>'
  at: three
  to: leader
  dialect: [2, 3]
  status: 200
  has: {Content-Type: ~, X-Nomad-Index: ~, Content-Length: '0'}
  text: ""
  breaks: true

remove-follower-by-address:
  ask: 'DELETE /v1/operator/raft/peer?address=<follower.addr>'
  at: three
  to: leader
  dialect: 2
  status: 200
  has: {Content-Type: ~, X-Nomad-Index: ~}
  text: ""
  breaks: true

remove-via-follower:
  ask: 'DELETE /v1/operator/raft/peer?id=<other_follower.id>'
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  text: ""
  breaks: true

gone-after-remove:
  ask: GET /v1/operator/raft/configuration
  at: one-dead
  to: leader
  first:
    - {ask: 'DELETE /v1/operator/raft/peer?id=<dead.id>', status: 200}
  status: 200
  holds: "'<dead.id>' not in {s['ID'] for s in body['Servers']}"
  breaks: true

remove-twice:
  ask: 'DELETE /v1/operator/raft/peer?id=<dead.id>'
  at: one-dead
  to: leader
  first:
    - {ask: 'DELETE /v1/operator/raft/peer?id=<dead.id>', status: 200}
  status: 500
  text: 'id "<dead.id>" was not found in the Raft configuration'
  breaks: true

remove-leader-itself:
  ask: 'DELETE /v1/operator/raft/peer?id=<leader.id>'
  at: three
  to: leader
  dialect: [2, 3]
  status: 200
  text: ""
  breaks: true

no-leader-stale-ignored:
  ask: 'DELETE /v1/operator/raft/peer?id=<leader.id>&stale'
  at: no-leader
  status: 500
  text: No cluster leader
  waits: true

no-leader-params-first:
  ask: DELETE /v1/operator/raft/peer
  at: no-leader
  status: 400
  within: 4

unknown-region:
  ask: 'DELETE /v1/operator/raft/peer?id=nope&region=nowhere'
  dialect: [2, 3]
  status: 500
  text: No path to region

acl-anon:
  ask: DELETE /v1/operator/raft/peer?id=nope
  at: acl
  status: 403
  text: Permission denied

acl-mgmt:
  ask: DELETE /v1/operator/raft/peer?id=nope
  at: acl
  to: leader
  headers: {X-Nomad-Token: '<mgmt>'}
  status: 500
  text: 'id "nope" was not found in the Raft configuration'

what-follows-the-word-is-nothing:
  ask: DELETE /v1/operator/raft/peers?id=nope
  dialect: [2, 3]
  status: 500
  text: 'id "nope" was not found in the Raft configuration'

id-not-found:
  ask: DELETE /v1/operator/raft/peer?id=nope
  to: leader
  dialect: [2, 3]
  status: 500
  has: {Content-Type: text/plain; charset=utf-8, X-Nomad-Index: ~}
  text: 'id "nope" was not found in the Raft configuration'

address-not-found:
  ask: 'DELETE /v1/operator/raft/peer?address=9.9.9.9:1'
  to: leader
  dialect: [2, 3]
  status: 500
  text: 'address "9.9.9.9:1" was not found in the Raft configuration'

empty-id:
  ask: DELETE /v1/operator/raft/peer?id
  dialect: [2, 3]
  status: 500
  text: 'id "" was not found in the Raft configuration'

empty-address:
  ask: DELETE /v1/operator/raft/peer?address=
  dialect: [2, 3]
  status: 500
  text: 'address "" was not found in the Raft configuration'

both-of-them-empty:
  ask: 'DELETE /v1/operator/raft/peer?id&address'
  dialect: [2, 3]
  status: 400
  text: 'Must specify only one of ?id or ?address'

a-parameter-with-capital-letters-is-another-one:
  ask: 'DELETE /v1/operator/raft/peer?stale=False&ID=x'
  dialect: [2, 3]
  status: 400
  text: 'Must specify either ?id with the server''s ID or ?address with IP:port of peer to remove'

first-id-of-several:
  ask: 'DELETE /v1/operator/raft/peer?id=one&id=two'
  dialect: [2, 3]
  status: 500
  text: 'id "one" was not found in the Raft configuration'

parameters-before-region:
  ask: 'DELETE /v1/operator/raft/peer?region=nowhere'
  status: 400

bad-stale-is-ignored:
  ask: 'DELETE /v1/operator/raft/peer?id=nope&stale=maybe&wait=x&index=x'
  status: 500
  text: 'id "nope" was not found in the Raft configuration'

id-with-letters-of-elsewhere:
  ask: 'DELETE /v1/operator/raft/peer?id=%C3%A9%00'
  status: 500
  text: 'id "é\x00" was not found in the Raft configuration'

last-voter-by-id:
  ask: DELETE /v1/operator/raft/peer?id=<leader.id>
  to: leader
  dialect: [2, 3]
  status: 500
  text: 'need at least one voter in configuration: {[]}'

last-voter-beside-a-non-voter:
  ask: DELETE /v1/operator/raft/peer?id=<leader.id>
  at: stranger
  to: leader
  status: 500
  text: 'need at least one voter in configuration: {[{Nonvoter 11111111-2222-3333-4444-555555555555 <closed_addr>}]}'

by-address-in-raft-protocol-3:
  ask: DELETE /v1/operator/raft/peer?address=<follower.addr>
  at: three
  dialect: 3
  to: leader
  status: 200
  has: {Content-Type: ~, Content-Length: '0'}
  text: ""
  breaks: true

get:
  ask: GET /v1/operator/raft/peer?id=nope
  dialect: [2, 3]
  status: 404
  text: Invalid method

put:
  ask: PUT /v1/operator/raft/peer?id=nope
  status: 404
  text: Invalid method
