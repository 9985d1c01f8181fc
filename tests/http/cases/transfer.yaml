method-delete:
  ask: DELETE /v1/operator/raft/transfer-leadership?address=nope
  status: 405
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

method-patch:
  ask: PATCH /v1/operator/raft/transfer-leadership?address=nope
  status: 405
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

neither:
  ask: PUT /v1/operator/raft/transfer-leadership
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: must specify id or address

both:
  ask: 'PUT /v1/operator/raft/transfer-leadership?id=foo&address=bar'
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: must specify either id or address

empty-id:
  ask: PUT /v1/operator/raft/transfer-leadership?id
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: id must be non-empty

id-not-uuid:
  ask: PUT /v1/operator/raft/transfer-leadership?id=foo
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: 'id must be a uuid: uuid string is wrong length'

id-bad-uuid-shape:
  ask: PUT /v1/operator/raft/transfer-leadership?id=7bcd2c6e0e2c-4b3c-9c53-1f5b8b1c00011
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  like: '^id must be a uuid: uuid is improperly formatted$'

address-not-ipport:
  ask: PUT /v1/operator/raft/transfer-leadership?address=bar
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: 'address must be in IP:port format: not an ip:port'

not-found-via-follower-unprefixed:
  ask: PUT /v1/operator/raft/transfer-leadership?id=11111111-2222-3333-4444-555555555555
  at: three
  to: follower
  status: 400
  text: 'id "11111111-2222-3333-4444-555555555555" was not found in the Raft configuration'

noop:
  ask: 'PUT /v1/operator/raft/transfer-leadership?id=<leader.id>'
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  json:
    Err: ~
    From: {Address: '<leader.addr>', ID: '<leader.id>'}
    Noop: true
    To: {Address: '<leader.addr>', ID: '<leader.id>'}

noop-by-address:
  ask: 'POST /v1/operator/raft/transfer-leadership?address=<leader.addr>'
  at: three
  status: 200
  part: {Noop: true, To: {ID: '<leader.id>'}}

ok:
  ask: 'PUT /v1/operator/raft/transfer-leadership?id=<follower.id>'
  at: three
  status: 200
  json:
    Err: ~
    From: {Address: '<leader.addr>', ID: '<leader.id>'}
    Noop: false
    To: {Address: '<follower.addr>', ID: '<follower.id>'}

ok-by-address-via-follower:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=<follower.addr>'
  at: three
  to: follower
  status: 200
  part: {Noop: false, To: {Address: '<follower.addr>', ID: '<follower.id>'}}

no-leader:
  ask: PUT /v1/operator/raft/transfer-leadership?id=11111111-2222-3333-4444-555555555555
  at: no-leader
  status: 500
  text: No cluster leader
  waits: true

acl-anon:
  ask: PUT /v1/operator/raft/transfer-leadership?id=11111111-2222-3333-4444-555555555555
  at: acl
  status: 403
  text: Permission denied

dead-target:
  ask: 'PUT /v1/operator/raft/transfer-leadership?id=<dead.id>'
  at: one-dead
  status: 500
  like: '^(rpc error: )?failed to transfer leadership in 3 attempts\. last error: .+'

method-get:
  ask: GET /v1/operator/raft/transfer-leadership
  status: 405
  text: Invalid method

method-head:
  ask: HEAD /v1/operator/raft/transfer-leadership
  status: 405
  text: ""

empty-address:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address='
  status: 400
  text: address must be non-empty

several-ids:
  ask: 'PUT /v1/operator/raft/transfer-leadership?id=a&id=b'
  status: 400
  text: must specify only one id

several-addresses:
  ask: 'POST /v1/operator/raft/transfer-leadership?address=a&address=b'
  status: 400
  text: must specify only one address

first-of-several-is-empty:
  ask: 'PUT /v1/operator/raft/transfer-leadership?id=&id=b'
  status: 400
  text: id must be non-empty

id-not-hexadecimal:
  ask: PUT /v1/operator/raft/transfer-leadership?id=zbcd2c6e-0e2c-4b3c-9c53-1f5b8b1c0001
  status: 400
  like: '^id must be a uuid: encoding/hex: invalid byte: U\+007A ''z''$'

address-without-a-port:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=1.2.3.4:'
  status: 400
  text: 'address must be in IP:port format: no port'

address-without-an-ip:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=:4647'
  status: 400
  text: 'address must be in IP:port format: no IP'

address-with-a-large-port:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=1.2.3.4:99999'
  status: 400
  text: 'address must be in IP:port format: invalid port "99999" parsing "1.2.3.4:99999"'

address-with-a-name:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=foo:4647'
  status: 400
  text: 'address must be in IP:port format: ParseAddr("foo"): unable to parse IP'

address-not-found:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=9.9.9.9:1'
  dialect: [2, 3]
  status: 400
  text: 'address "9.9.9.9:1" was not found in the Raft configuration'

id-is-an-address-in-the-older-dialect:
  ask: PUT /v1/operator/raft/transfer-leadership?id=foo
  dialect: 2
  status: 400
  text: 'id "foo" was not found in the Raft configuration'

unknown-region:
  ask: 'PUT /v1/operator/raft/transfer-leadership?address=9.9.9.9:1&region=nowhere'
  status: 500
  text: No path to region

the-body-is-ignored:
  ask: POST /v1/operator/raft/transfer-leadership?id=<leader.id>
  send: '{'
  status: 200
  like: '^\{"Err":null,"From":\{"Address":".+","ID":".+"\},"Noop":true,"To":\{"Address":".+","ID":".+"\}\}$'

in-the-older-dialect:
  ask: PUT /v1/operator/raft/transfer-leadership?id=<follower.id>
  at: three
  dialect: 2
  status: 200
  json:
    Err: ~
    From: {Address: <leader.addr>, ID: <leader.addr>}
    Noop: false
    To: {Address: <follower.addr>, ID: <follower.addr>}

to-a-non-voter:
  ask: PUT /v1/operator/raft/transfer-leadership?id=11111111-2222-3333-4444-555555555555
  at: stranger
  status: 500
  text: 'failed to transfer leadership in 3 attempts. last error: node is not a voter'

no-leader-and-parameters:
  ask: PUT /v1/operator/raft/transfer-leadership
  at: no-leader
  status: 400
  within: 4
