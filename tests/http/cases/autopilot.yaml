get-defaults:
  ask: GET /v1/operator/autopilot/configuration
  dialect: [2, 3]
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  json:
    CleanupDeadServers: true
    LastContactThreshold: '200ms'
    MaxTrailingLogs: 250
    MinQuorum: 0
    ServerStabilizationTime: '10s'
    EnableRedundancyZones: false
    DisableUpgradeMigration: false
    EnableCustomUpgrades: false
    CreateIndex: !above 0
    ModifyIndex: !above 0

get-key-order:
  ask: GET /v1/operator/autopilot/configuration
  dialect: [2, 3]
  status: 200
  like: >-
    (?x) ^\{ "LastContactThreshold":"[^"]+", "ServerStabilizationTime":"[^"]+", "CleanupDeadServers":(true|false),
    "MaxTrailingLogs":\d+, "MinQuorum":\d+, "EnableRedundancyZones":(true|false),
    "DisableUpgradeMigration":(true|false), "EnableCustomUpgrades":(true|false),
    "CreateIndex":\d+, "ModifyIndex":\d+ \}$

cfg-method-post:
  ask: POST /v1/operator/autopilot/configuration
  dialect: [2, 3]
  status: 404
  text: Invalid method

cfg-method-head:
  ask: HEAD /v1/operator/autopilot/configuration
  dialect: [2, 3]
  status: 404
  text: ""

put-truncated:
  ask: PUT /v1/operator/autopilot/configuration
  dialect: [2, 3]
  send: '{'
  status: 400
  text: 'Error parsing autopilot config: unexpected EOF'

put-duration-no-unit:
  ask: PUT /v1/operator/autopilot/configuration
  dialect: [2, 3]
  send: '{"LastContactThreshold": "5"}'
  status: 400
  text: 'Error parsing autopilot config: time: missing unit in duration "5"'

cas-mismatch:
  ask: 'PUT /v1/operator/autopilot/configuration?cas=<ap.ModifyIndex-1>'
  dialect: [2, 3]
  send: '{"CleanupDeadServers": true}'
  first:
    - {ask: GET /v1/operator/autopilot/configuration, as: ap}
  status: 200
  has: {Content-Type: application/json}
  text: 'false'

cas-match:
  ask: 'PUT /v1/operator/autopilot/configuration?cas=<ap.ModifyIndex>'
  dialect: [2, 3]
  send: '{"CleanupDeadServers": true}'
  first:
    - {ask: GET /v1/operator/autopilot/configuration, as: ap}
  status: 200
  text: 'true'

cas-zero-mismatch:
  ask: PUT /v1/operator/autopilot/configuration?cas=0
  dialect: [2, 3]
  send: '{"CleanupDeadServers": true}'
  status: 200
  text: 'false'

cas-bad:
  ask: PUT /v1/operator/autopilot/configuration?cas=abc
  dialect: [2, 3]
  send: '{}'
  status: 400
  text: 'Error parsing cas value: strconv.ParseUint: parsing "abc": invalid syntax'

cas-empty:
  ask: PUT /v1/operator/autopilot/configuration?cas=
  dialect: [2, 3]
  send: '{}'
  status: 400
  text: 'Error parsing cas value: strconv.ParseUint: parsing "": invalid syntax'

modifyindex-grows-createindex-kept:
  ask: GET /v1/operator/autopilot/configuration
  dialect: [2, 3]
  first:
    - {ask: GET /v1/operator/autopilot/configuration, as: before}
    - ask: PUT /v1/operator/autopilot/configuration
      send: '{"CleanupDeadServers":true,"LastContactThreshold":"200ms","MaxTrailingLogs":250}'
      status: 200
  status: 200
  holds:
    - "body['ModifyIndex'] > before['ModifyIndex']"
    - "body['CreateIndex'] == before['CreateIndex']"

get-no-leader:
  ask: GET /v1/operator/autopilot/configuration
  at: no-leader
  status: 500
  text: No cluster leader
  waits: true

get-no-leader-stale:
  ask: GET /v1/operator/autopilot/configuration?stale
  at: no-leader
  status: 200
  part: {CleanupDeadServers: !is boolean}

acl-get-anon:
  ask: GET /v1/operator/autopilot/configuration
  at: acl
  status: 403
  text: Permission denied

acl-get-operator-read:
  ask: GET /v1/operator/autopilot/configuration
  at: acl
  headers: {X-Nomad-Token: '<operator_read>'}
  status: 200
  part: {MinQuorum: !is integer}

acl-put-operator-read:
  ask: PUT /v1/operator/autopilot/configuration
  at: acl
  headers: {X-Nomad-Token: '<operator_read>'}
  send: '{}'
  status: 403
  text: Permission denied

acl-put-operator-write:
  ask: PUT /v1/operator/autopilot/configuration
  at: acl
  headers: {X-Nomad-Token: '<operator_write>'}
  send: '{"CleanupDeadServers":true,"LastContactThreshold":"200ms","MaxTrailingLogs":250}'
  status: 200
  text: 'true'

aph-single:
  ask: GET /v1/operator/autopilot/health
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  part:
    FailureTolerance: 0
    Healthy: true
    Leader: '<leader.id>'
    Servers:
      - ID: '<leader.id>'
        Healthy: true
        Leader: true
        Voter: true
        SerfStatus: alive
        LastContact: '0s'
        Version: !is string
        Name: !like '\.global$'
        Address: !like '^(\[[0-9a-f:]+\]|[0-9.]+):[0-9]+$'
        LastTerm: !above 0
        LastIndex: !above 0
        StableSince: !like '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$'
    Voters: ['<leader.id>']
  eventually: true

aph-3-tolerance:
  ask: GET /v1/operator/autopilot/health
  at: three
  status: 200
  holds:
    - "body['Healthy'] and body['FailureTolerance'] == 1"
    - "len(body['Servers']) == len(body['Voters']) == 3"
    - "body['Voters'][0] == '<leader.id>'"
  eventually: true

aph-unhealthy-429:
  ask: GET /v1/operator/autopilot/health
  at: one-dead
  status: 429
  has: {Content-Type: text/plain; charset=utf-8}
  part: {Healthy: false, FailureTolerance: 0}
  eventually: true

aph-unhealthy-negative-threshold:
  ask: GET /v1/operator/autopilot/health
  at: negative
  first:
    - {ask: PUT /v1/operator/autopilot/configuration, send: '{"LastContactThreshold": "-1s"}', status: 200}
  status: 429
  part: {Healthy: false, Servers: [{Healthy: false}]}
  eventually: true

aph-method-post:
  ask: POST /v1/operator/autopilot/health
  dialect: [2, 3]
  status: 404
  text: Invalid method

aph-method-put:
  ask: PUT /v1/operator/autopilot/health
  dialect: [2, 3]
  status: 404
  text: Invalid method

aph-method-delete:
  ask: DELETE /v1/operator/autopilot/health
  dialect: [2, 3]
  status: 404
  text: Invalid method

aph-acl-anon:
  ask: GET /v1/operator/autopilot/health
  at: acl
  status: 403
  text: Permission denied

aph-acl-operator-read:
  ask: GET /v1/operator/autopilot/health
  at: acl
  headers: {X-Nomad-Token: '<operator_read>'}
  status: 200
  part: {Healthy: true}

bad-stale:
  ask: GET /v1/operator/autopilot/configuration?stale=2
  status: 400
  like: '^Expect `true`'

cfg-method-delete:
  ask: DELETE /v1/operator/autopilot/configuration
  status: 404
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

put-nothing:
  ask: PUT /v1/operator/autopilot/configuration
  status: 400
  text: 'Error parsing autopilot config: Request body is empty'

put-number-for-a-duration:
  ask: PUT /v1/operator/autopilot/configuration
  send: '{"LastContactThreshold": 5}'
  status: 400
  text: >-
    Error parsing autopilot config: json: cannot unmarshal number into Go struct field
    .LastContactThreshold of type string

put-unknown-unit:
  ask: PUT /v1/operator/autopilot/configuration
  send: '{"ServerStabilizationTime": "5x"}'
  status: 400
  text: 'Error parsing autopilot config: time: unknown unit "x" in duration "5x"'

put-garbage:
  ask: PUT /v1/operator/autopilot/configuration
  send: 'nope'
  status: 400
  like: '^Error parsing autopilot config: invalid character'

put-a-list:
  ask: PUT /v1/operator/autopilot/configuration
  send: '[]'
  status: 400
  like: '^Error parsing autopilot config: json: cannot unmarshal array into Go '

put-spaces:
  ask: PUT /v1/operator/autopilot/configuration
  send: '  '
  status: 400
  text: 'Error parsing autopilot config: EOF'

cas-out-of-range:
  ask: PUT /v1/operator/autopilot/configuration?cas=18446744073709551616
  send: '{}'
  status: 400
  text: 'Error parsing cas value: strconv.ParseUint: parsing "18446744073709551616": value out of range'

body-before-cas:
  ask: PUT /v1/operator/autopilot/configuration?cas=abc
  send: '{'
  status: 400
  text: 'Error parsing autopilot config: unexpected EOF'

cas-before-region:
  ask: PUT /v1/operator/autopilot/configuration?cas=abc&region=nowhere
  send: '{}'
  status: 400

put-unknown-region:
  ask: PUT /v1/operator/autopilot/configuration?region=nowhere
  send: '{}'
  status: 500
  text: No path to region

put-replaces-everything:
  ask: GET /v1/operator/autopilot/configuration
  at: negative
  first:
    - {ask: PUT /v1/operator/autopilot/configuration, send: '{"minquorum": 3, "CREATEINDEX": 99, "Other": []} x', status: 200}
  status: 200
  part:
    LastContactThreshold: 0s
    ServerStabilizationTime: 0s
    CleanupDeadServers: false
    MaxTrailingLogs: 0
    MinQuorum: 3
  holds: "body['CreateIndex'] < body['ModifyIndex']"

put-null-and-durations:
  ask: GET /v1/operator/autopilot/configuration
  at: negative
  first:
    - ask: PUT /v1/operator/autopilot/configuration
      send: '{"LastContactThreshold": "90s", "ServerStabilizationTime": "36h", "MinQuorum": null, "EnableCustomUpgrades": true}'
      status: 200
  status: 200
  part: {LastContactThreshold: 1m30s, ServerStabilizationTime: 36h0m0s, MinQuorum: 0, EnableCustomUpgrades: true}

put-tells-no-index:
  ask: PUT /v1/operator/autopilot/configuration?pretty
  send: '{"CleanupDeadServers":true,"LastContactThreshold":"200ms","MaxTrailingLogs":250}'
  at: three
  to: follower
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  text: "true\n"

get-is-never-indented:
  ask: GET /v1/operator/autopilot/configuration?pretty
  status: 200
  like: '^\{"LastContactThreshold":"[^\n]+\}\n$'

aph-method-head:
  ask: HEAD /v1/operator/autopilot/health
  status: 404
  text: ""

aph-bad-stale:
  ask: GET /v1/operator/autopilot/health?stale=x
  status: 400
  like: ^Expect `true`

aph-unknown-region:
  ask: GET /v1/operator/autopilot/health?region=nowhere
  status: 500
  text: No path to region

aph-stale-is-ignored:
  ask: GET /v1/operator/autopilot/health?stale
  at: no-leader
  status: 500
  text: No cluster leader
  after: 4.5
  waits: true

aph-key-order:
  ask: GET /v1/operator/autopilot/health
  status: 200
  like: >-
    (?x) ^\{ "FailureTolerance":0, "Healthy":true, "Leader":"[^"]+", "Servers":\[ \{ "LastContact":"0s", "ID":"[^"]+",
    "Name":"[^"]+", "Address":"[^"]+", "SerfStatus":"alive", "Version":"[^"]+", "Leader":true, "LastTerm":\d+,
    "LastIndex":\d+, "Healthy":true, "Voter":true, "StableSince":"[^"]+" \} \], "Voters":\["[^"]+"\] \}$

aph-at-a-follower:
  ask: GET /v1/operator/autopilot/health
  at: three
  to: follower
  dialect: [2, 3]
  status: 200
  part: {Leader: <leader.id>, Healthy: true, FailureTolerance: 1}
  eventually: true

aph-compressed-keeps-its-type:
  ask: GET /v1/operator/autopilot/health
  at: one-dead
  headers: {Accept-Encoding: gzip}
  status: 429
  has: {Content-Type: text/plain; charset=utf-8, Content-Encoding: gzip}
  part: {Healthy: false}
  eventually: true

aph-dead-server:
  ask: GET /v1/operator/autopilot/health
  at: one-dead
  status: 429
  part: {Servers: !with {ID: <dead.id>, Healthy: false, Leader: false}}
  eventually: true

autopilot-told-by-the-configuration:
  ask: GET /v1/operator/autopilot/configuration
  at: never-well
  dialect: [2, 3]
  status: 200
  part: {LastContactThreshold: -1s, ServerStabilizationTime: 10s, CleanupDeadServers: true, MinQuorum: 0}
  eventually: true

autopilot-nobody-is-well:
  ask: GET /v1/operator/autopilot/health
  at: never-well
  status: 429
  has: {Content-Type: text/plain; charset=utf-8}
  part: {Healthy: false, FailureTolerance: 0}
  eventually: true
