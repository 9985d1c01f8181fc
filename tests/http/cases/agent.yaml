self-post:
  ask: POST /v1/agent/self
  status: 405
  text: Invalid method

self-acl-unknown-token:
  ask: GET /v1/agent/self
  at: acl
  headers: {X-Nomad-Token: '11111111-2222-3333-4444-555555555555'}
  status: 403
  text: Permission denied

members-three:
  ask: GET /v1/agent/members
  at: three
  status: 200
  holds: "[m['Status'] for m in body['Members']] == ['alive'] * 3"

members-failed:
  ask: GET /v1/agent/members
  at: one-dead
  status: 200
  holds: "next(m['Status'] for m in body['Members'] if m['Name'] == '<dead.name>') in ('failed', 'left')"

members-put:
  ask: PUT /v1/agent/members
  status: 405
  text: Invalid method

members-acl-anon:
  ask: GET /v1/agent/members
  at: acl
  status: 403
  text: Permission denied

members-acl-node-read:
  ask: GET /v1/agent/members
  at: acl
  headers: {X-Nomad-Token: '<node_read>'}
  status: 200
  part: {Members: [!any x]}

health-ok:
  ask: GET /v1/agent/health
  status: 200
  has: {Content-Type: application/json}
  text: '{"server":{"message":"ok","ok":true}}'

health-type-server:
  ask: GET /v1/agent/health?type=server
  status: 200
  json: {server: {ok: true, message: ok}}

health-type-client-missing:
  ask: GET /v1/agent/health?type=client
  status: 500
  has: {Content-Type: text/plain; charset=utf-8}
  text: '{"client":{"ok":false,"message":"client not enabled"}}'

health-type-bogus:
  ask: GET /v1/agent/health?type=bogus
  status: 200
  text: '{}'

health-no-leader:
  ask: GET /v1/agent/health
  at: no-leader
  status: 500
  has: {Content-Type: text/plain; charset=utf-8}
  text: '{"server":{"ok":false,"message":"No cluster leader"}}'
  within: 9.5
  after: 4.5
  waits: true

servers-put-on-server:
  ask: 'PUT /v1/agent/servers?address=1.2.3.4:4647'
  status: 501
  text: Invalid method

servers-delete:
  ask: DELETE /v1/agent/servers
  status: 405
  text: Invalid method

join-another-cluster:
  ask: 'PUT /v1/agent/join?address=<other.serf_addr>'
  at: two
  status: 200
  like: '^\{"error":"1 error occurred:\\n\\t\* 127\.0\.0\.1:\d+: \S+ belongs to cluster .*","num_joined":0,"warning":""\}$'

join-nobody:
  ask: POST /v1/agent/join?address=<closed_addr>&address=<closed_addr>
  status: 200
  like: '^\{"error":"2 errors occurred:\\n\\t\* failed to join <closed_addr>: .*\\n\\t\* failed to join <closed_addr>: .*\\n\\n","num_joined":0,"warning":""\}$'

join-acl-anon:
  ask: PUT /v1/agent/join?address=<closed_addr>
  at: acl
  status: 403
  text: Permission denied

force-leave-post:
  ask: POST /v1/agent/force-leave?node=nope
  status: 200
  text: ""

force-leave-prune:
  ask: 'PUT /v1/agent/force-leave?node=nope&prune=1'
  status: 200
  text: ""

force-leave-get:
  ask: GET /v1/agent/force-leave?node=x
  status: 405
  text: Invalid method

force-leave-acl-before-params:
  ask: PUT /v1/agent/force-leave
  at: acl
  status: 403
  text: Permission denied

force-leave-dead-drops-from-raft:
  ask: GET /v1/operator/raft/configuration
  at: one-left
  first:
    - {ask: 'PUT /v1/agent/force-leave?node=<dead.name>', status: 200}
  status: 200
  holds: "'<dead.id>' not in {s['ID'] for s in body['Servers']}"
  eventually: true

self-parts:
  ask: GET /v1/agent/self
  status: 200
  has: {Content-Type: application/json, X-Nomad-Index: ~}
  part:
    config:
      Region: global
      Datacenter: dc1
      NodeName: n1
      DataDir: !like ^/
      BindAddr: 127.0.0.1
      LogLevel: INFO
      Ports: {HTTP: !above 0, RPC: !above 0, Serf: !is integer}
      Addresses: {HTTP: 127.0.0.1, RPC: 127.0.0.1, Serf: 127.0.0.1}
      AdvertiseAddrs: {HTTP: !is string, RPC: <leader.addr>, Serf: !is string}
      ACL: {Enabled: false}
      Server:
        Enabled: true
        BootstrapExpect: 1
        RaftProtocol: 3
        RaftMultiplier: 1
        ServerJoin: {RetryJoin: !any x, StartJoin: !any x, RetryMaxAttempts: 0, RetryInterval: 30000000000}
      Client: {Enabled: false}
      TLSConfig:
        EnableHTTP: false
        EnableRPC: false
        CAFile: ""
        CertFile: ""
        KeyFile: ""
        VerifyServerHostname: false
        VerifyHTTPSClient: false
      Telemetry: {PrometheusMetrics: false, CollectionInterval: !any x}
      Version: {Version: !is string, VersionPrerelease: !is string, VersionMetadata: !is string, Revision: !is string}
      DevMode: false
      EnableDebug: false
      HTTPAPIResponseHeaders: !any x
    member: {Name: n1.global, Status: alive, Addr: 127.0.0.1, Port: !above 0}
    stats:
      nomad: {server: 'true', leader: 'true', leader_addr: <leader.addr>, bootstrap: 'true', known_regions: '1'}
      serf: {members: '1', failed: '0', left: '0', encrypted: 'false'}
      runtime: !is object

self-raft:
  ask: GET /v1/agent/self
  at: three
  to: leader
  status: 200
  part:
    stats:
      raft:
        state: Leader
        term: !like '^[1-9]'
        last_log_index: !like '^[1-9]'
        last_log_term: !like '^[1-9]'
        commit_index: !like '^[1-9]'
        applied_index: !like '^[1-9]'
        fsm_pending: '0'
        last_snapshot_index: '0'
        last_snapshot_term: '0'
        protocol_version: '3'
        protocol_version_min: !is string
        protocol_version_max: '3'
        snapshot_version_min: '0'
        snapshot_version_max: '1'
        latest_configuration_index: !is string
        latest_configuration: !like '^\[\{Suffrage:Voter ID:\S+ Address:\S+\} \{Suffrage:Voter '
        num_peers: '2'
        last_contact: '0'
        logstore_backend: !is string

self-of-a-follower:
  ask: GET /v1/agent/self
  at: three
  to: follower
  status: 200
  part:
    stats:
      nomad: {leader: 'false', leader_addr: <leader.addr>, bootstrap: 'false'}
      raft: {state: Follower, last_contact: !like 's$'}

self-reads-no-parameters:
  ask: GET /v1/agent/self?stale=maybe&region=nowhere
  at: no-leader
  status: 200
  within: 4

self-head:
  ask: HEAD /v1/agent/self
  status: 405
  text: ""

members-shape:
  ask: GET /v1/agent/members
  status: 200
  has: {X-Nomad-Index: ~}
  json:
    Members:
      - Addr: 127.0.0.1
        DelegateCur: 4
        DelegateMax: 5
        DelegateMin: 2
        Name: n1.global
        Port: !above 0
        ProtocolCur: 2
        ProtocolMax: 5
        ProtocolMin: 1
        Status: alive
        Tags: !is object
    ServerDC: dc1
    ServerName: n1
    ServerRegion: global

members-tags:
  ask: GET /v1/agent/members
  status: 200
  part:
    Members:
      - Tags:
          role: nomad
          region: global
          dc: dc1
          build: !is string
          revision: !is string
          vsn: '1'
          raft_vsn: '3'
          id: <leader.id>
          rpc_addr: 127.0.0.1
          port: !like '^\d+$'
          bootstrap: '1'
          expect: '1'

members-tags-of-three:
  ask: GET /v1/agent/members
  at: three
  status: 200
  part: {Members: !with {Tags: {expect: '3'}}}
  holds: "not any('bootstrap' in m['Tags'] for m in body['Members'])"

members-of-another-region:
  ask: GET /v1/agent/members?region=nowhere
  status: 200

members-bad-wait:
  ask: GET /v1/agent/members?wait=x
  status: 400
  text: Invalid wait time

members-no-leader:
  ask: GET /v1/agent/members
  at: no-leader
  status: 200
  within: 4

health-no-leader-stale:
  ask: GET /v1/agent/health?stale
  at: no-leader
  status: 500
  has: {Content-Type: text/plain; charset=utf-8}
  text: '{"server":{"ok":false,"message":"no leader"}}'
  within: 4

health-both-types:
  ask: GET /v1/agent/health?type=server&type=client
  status: 500
  text: '{"client":{"ok":false,"message":"client not enabled"},"server":{"ok":true,"message":"ok"}}'

health-empty-type:
  ask: GET /v1/agent/health?type=
  status: 200
  text: '{}'

health-post:
  ask: POST /v1/agent/health
  status: 405
  text: Invalid method

health-bad-stale:
  ask: GET /v1/agent/health?stale=x
  status: 400
  like: ^Expect `true`

servers-get-on-server:
  ask: GET /v1/agent/servers
  status: 501
  has: {Content-Type: text/plain; charset=utf-8}
  text: Invalid method

servers-head:
  ask: HEAD /v1/agent/servers
  status: 405
  text: ""
