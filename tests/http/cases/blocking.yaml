var-index0:
  ask: 'GET /v1/var/b/a?index=0&wait=5m'
  first:
    - {ask: PUT /v1/var/b/a, send: '{"Items":{"k":"v"}}'}
  status: 200

var-old-index-immediate:
  ask: 'GET /v1/var/b/a?index=1&wait=5m'
  first:
    - {ask: PUT /v1/var/b/a, send: '{"Items":{"k":"v"}}'}
  status: 200

ignored-on-status:
  ask: 'GET /v1/status/peers?index=99999999&wait=5m'
  status: 200

a-change-wakes:
  ask: 'GET /v1/var/b/woken?index=<first.ModifyIndex>&wait=5m'
  first:
    - {ask: PUT /v1/var/b/woken, send: '{"Items":{"k":"1"}}', as: first, status: 200}
  meanwhile:
    - {ask: PUT /v1/var/b/woken, send: '{"Items":{"k":"2"}}', in: 0.3, status: 200}
  status: 200
  part: {Items: {k: '2'}}
  waits: true

nothing-new-in-time:
  ask: 'GET /v1/var/b/still?index=<first.ModifyIndex>&wait=400ms'
  first:
    - {ask: PUT /v1/var/b/still, send: '{"Items":{"k":"1"}}', as: first, status: 200}
  status: 200
  has: {X-Nomad-Index: <first.ModifyIndex>}
  part: {Items: {k: '1'}}
  after: 0.4
  waits: true

wait-alone-does-not:
  ask: 'GET /v1/var/b/a?wait=5m'
  first:
    - {ask: PUT /v1/var/b/a, send: '{"Items":{"k":"v"}}'}
  status: 200
