json:
  ask: GET /v1/metrics
  status: 200
  has: {Content-Type: application/json}
  part:
    Timestamp: !like '^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d \+0000 UTC$'
    Gauges: !with {Name: !is string, Value: !is number, Labels: !is object}
    Counters: !is array
    Samples: !is array
    Points: !is array
  eventually: true

raft-names:
  ask: GET /v1/metrics
  status: 200
  part:
    Gauges: !with {Name: nomad.raft.lastIndex, Value: !above 0}
  eventually: true

prom-enabled:
  ask: GET /v1/metrics?format=prometheus
  at: prometheus
  status: 200
  has: {Content-Type: !like '^text/plain'}
  like: '(?m)^# HELP '

other-format:
  ask: GET /v1/metrics?format=xml
  status: 200
  part: {Timestamp: !is string}

post:
  ask: POST /v1/metrics
  status: 405
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

parameters-are-not-looked-at:
  ask: GET /v1/metrics?stale=maybe&region=nowhere&wait=x
  status: 200
  has: {X-Nomad-Index: ~}
  part: {Points: [], PrecisionGauges: []}

no-leader:
  ask: GET /v1/metrics
  at: no-leader
  status: 200
  json: !is object
  within: 4

prom-disabled:
  ask: GET /v1/metrics?format=prometheus
  status: 415
  has: {Content-Type: text/plain; charset=utf-8}
  text: Prometheus is not enabled

prom-types:
  ask: GET /v1/metrics?format=prometheus
  at: prometheus
  status: 200
  like: '(?m)^# TYPE nomad_raft_lastIndex gauge\nnomad_raft_lastIndex\{host=".+"\} \d'

labels:
  ask: GET /v1/metrics
  status: 200
  part:
    Gauges: !with {Name: nomad.raft.appliedIndex, Labels: {host: !is string}, Value: !above 0}
  like: '"Value":\d+\.\d+'
  eventually: true

autopilot-on-the-leader:
  ask: GET /v1/metrics
  status: 200
  part: {Gauges: !with {Name: nomad.nomad.autopilot.healthy, Value: !above 0}}
  eventually: true
