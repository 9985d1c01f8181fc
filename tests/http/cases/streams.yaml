monitor-bad-level:
  ask: GET /v1/agent/monitor?log_level=unknown
  status: 400
  has: {Content-Type: text/plain; charset=utf-8}
  text: 'Unknown log level: unknown'

monitor-bad-json:
  ask: GET /v1/agent/monitor?log_json=no
  status: 400
  text: 'Unknown option for log json: strconv.ParseBool: parsing "no": invalid syntax'

monitor-bad-plain:
  ask: GET /v1/agent/monitor?plain=x
  status: 400
  text: 'Unknown option for plain: strconv.ParseBool: parsing "x": invalid syntax'

monitor-bad-location:
  ask: GET /v1/agent/monitor?log_include_location=maybe
  status: 400
  text: 'Unknown option for log_include_location: strconv.ParseBool: parsing "maybe": invalid syntax'

monitor-unknown-server:
  ask: GET /v1/agent/monitor?server_id=nope
  status: 400
  text: unknown Nomad server nope

monitor-json-frames:
  ask: GET /v1/agent/monitor?log_level=debug
  status: 200
  has: {Content-Type: application/json}
  stream: {s: 3, frames: '[DEBUG]'}
  waits: true

monitor-plain:
  ask: 'GET /v1/agent/monitor?log_level=debug&plain=true'
  status: 200
  has: {Content-Type: text/plain}
  stream: {s: 3, has: '[DEBUG]'}
  waits: true

monitor-another-server:
  ask: GET /v1/agent/monitor?log_level=debug&plain=true&server_id=<follower.id>
  at: three
  to: leader
  dialect: [2, 3]
  status: 200
  has: {Content-Type: text/plain}
  stream: {s: 5, has: 'streaming the log to another server'}
  waits: true

monitor-dead-server:
  ask: GET /v1/agent/monitor?server_id=<dead.id>
  at: one-dead
  status: 500
  like: '^rpc error: failed to get conn: dial tcp 127\.0\.0\.1:\d+: connect: connection refused$'

monitor-acl-anon:
  ask: GET /v1/agent/monitor
  at: acl
  status: 403
  text: Permission denied

events-raw-close-framing:
  ask: GET /v1/event/stream
  headers: {Accept-Encoding: gzip}
  status: 200
  has: {Connection: close, Transfer-Encoding: ~, Content-Length: ~, Content-Encoding: ~}
  stream: {s: 1}
  waits: true

events-variable-delete:
  ask: GET /v1/event/stream?topic=Variable
  first:
    - {ask: PUT /v1/var/ev/b, send: '{"Items":{"k":"v"}}'}
    - {ask: DELETE /v1/var/ev/b}
  status: 200
  stream: {s: 3, line: {Events: [{Key: ev/b, Payload: {Deleted: true}}]}}
  waits: true

events-namespace-filter:
  ask: 'GET /v1/event/stream?topic=Variable&namespace=other'
  first:
    - {ask: PUT /v1/var/ev/c, send: '{"Items":{"k":"v"}}'}
  status: 200
  stream: {s: 3, only: '{}'}
  waits: true

events-acl-anon-le111:
  ask: GET /v1/event/stream
  at: acl
  status: 403
  text: Permission denied
