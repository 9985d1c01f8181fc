sched-get:
  ask: GET /v1/operator/scheduler/configuration
  at: fresh
  status: 200
  has: {X-Nomad-Index: !like '^[0-9]+$', X-Nomad-Lastcontact: !like '^[0-9]+$', X-Nomad-Knownleader: 'true'}
  part:
    Index: !is integer
    KnownLeader: true
    LastContact: 0
    SchedulerConfig:
      SchedulerAlgorithm: binpack
      PreemptionConfig:
        SystemSchedulerEnabled: true
        SysBatchSchedulerEnabled: false
        BatchSchedulerEnabled: false
        ServiceSchedulerEnabled: false
      MemoryOversubscriptionEnabled: false
      PauseEvalBroker: false

sched-put:
  ask: PUT /v1/operator/scheduler/configuration
  send: '{"SchedulerAlgorithm":"spread"}'
  status: 200
  has: {X-Nomad-Index: !like '^[1-9]'}
  part: {Index: !above 0, Updated: true}

jwks:
  ask: GET /.well-known/jwks.json
  status: 200
  holds: "len(body['keys']) >= 1"
  eventually: true

gc-put:
  ask: PUT /v1/system/gc
  status: 200
  text: ""

gc-get:
  ask: GET /v1/system/gc
  status: 405
  text: Invalid method

jwks-form:
  ask: GET /.well-known/jwks.json
  status: 200
  has:
    Content-Type: application/json
    X-Nomad-Index: !like '^[1-9]'
    X-Nomad-Lastcontact: '0'
    X-Nomad-Knownleader: 'true'
  json:
    keys:
      - use: sig
        kty: RSA
        kid: !like '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$'
        alg: RS256
        n: !like '^[A-Za-z0-9_-]{342}$'
        e: AQAB

jwks-is-the-same-everywhere:
  ask: GET /.well-known/jwks.json?stale
  at: three
  to: follower
  first:
    - {ask: GET /.well-known/jwks.json, to: leader, as: leaders}
  status: 200
  holds: body == leaders

jwks-post:
  ask: POST /.well-known/jwks.json
  status: 405
  text: Invalid method

jwks-no-leader-stale:
  ask: GET /.well-known/jwks.json?stale
  at: no-leader
  status: 200
  has: {X-Nomad-Knownleader: 'false'}
  holds: len(body['keys']) == 1
  within: 4

gc-post:
  ask: POST /v1/system/gc
  status: 405
  text: Invalid method

reconcile-put:
  ask: PUT /v1/system/reconcile/summaries
  status: 200
  has: {Content-Type: ~, Content-Length: '0'}
  text: ""

license-get:
  ask: GET /v1/operator/license
  status: 204
  has: {Content-Type: ~}
  text: ""

license-put:
  ask: PUT /v1/operator/license
  status: 501
  text: Nomad Enterprise only endpoint

nodes:
  ask: GET /v1/nodes
  status: 200
  text: '[]'

sched-defaults:
  ask: GET /v1/operator/scheduler/configuration
  at: fresh
  status: 200
  like: >-
    (?x) ^\{ "Index":\d+, "KnownLeader":true, "LastContact":0, "NextToken":"", "SchedulerConfig":\{
    "CreateIndex":\d+, "MemoryOversubscriptionEnabled":false, "ModifyIndex":\d+, "NodeLimitForFeasibilityChecks":0,
    "PauseEvalBroker":false, "PreemptionConfig":\{ "BatchSchedulerEnabled":false, "ServiceSchedulerEnabled":false,
    "SysBatchSchedulerEnabled":false, "SystemSchedulerEnabled":true \}, "RejectJobRegistration":false,
    "SchedulerAlgorithm":"binpack" \} \}$

sched-put-replaces-everything:
  ask: GET /v1/operator/scheduler/configuration
  at: three
  first:
    - ask: POST /v1/operator/scheduler/configuration
      send: '{"schedulerAlgorithm":"spread","PreemptionConfig":{"batchSchedulerEnabled":true},"PauseEvalBroker":true}'
      to: follower
      as: put
      status: 200
  status: 200
  part:
    SchedulerConfig:
      SchedulerAlgorithm: spread
      PauseEvalBroker: true
      PreemptionConfig: {BatchSchedulerEnabled: true, SystemSchedulerEnabled: false}
  holds: "body['Index'] == put['Index'] == body['SchedulerConfig']['ModifyIndex'] > body['SchedulerConfig']['CreateIndex']"

sched-cas-mismatch:
  ask: PUT /v1/operator/scheduler/configuration?cas=0
  send: '{}'
  status: 200
  has: {X-Nomad-Index: !like '^\d+$', X-Nomad-Knownleader: ~}
  part: {Updated: false}

sched-cas-bad:
  ask: PUT /v1/operator/scheduler/configuration?cas=
  send: '{}'
  status: 400
  text: 'Error parsing cas value: strconv.ParseUint: parsing "": invalid syntax'

sched-unknown-algorithm:
  ask: PUT /v1/operator/scheduler/configuration
  send: '{"SchedulerAlgorithm":"best"}'
  status: 400
  text: 'invalid scheduler algorithm: best'

sched-no-body:
  ask: PUT /v1/operator/scheduler/configuration
  status: 400
  text: 'Error parsing scheduler config: Request body is empty'

sched-wrong-type:
  ask: PUT /v1/operator/scheduler/configuration
  send: '{"PreemptionConfig":{"SystemSchedulerEnabled":"yes"}}'
  status: 400
  like: '^Error parsing scheduler config: json: cannot unmarshal string into Go struct field '

sched-wrong-limit:
  ask: PUT /v1/operator/scheduler/configuration
  send: '{"NodeLimitForFeasibilityChecks":1.5}'
  status: 400
  like: '^Error parsing scheduler config: json: cannot unmarshal number'

sched-delete:
  ask: DELETE /v1/operator/scheduler/configuration
  status: 405
  text: Invalid method

sched-unknown-region:
  ask: GET /v1/operator/scheduler/configuration?region=nowhere
  status: 500
  text: No path to region
