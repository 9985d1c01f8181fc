# Answers of Nomad 1.11.3 about objects that have no effect here, or do not exist.

an-empty-list:
  ask: GET /v1/evaluations
  status: 200
  json: []
  has: {X-Nomad-Index: '0', X-Nomad-Knownleader: 'true', X-Nomad-Lastcontact: '0'}

a-list-that-never-changes-is-waited-for:
  ask: GET /v1/nodes?index=1&wait=1s
  status: 200
  json: []
  after: 1
  waits: true

a-list-below-an-object:
  ask: GET /v1/job/x/allocations
  status: 200
  json: []

an-object-with-the-name-of-a-list:
  ask: GET /v1/job/services
  status: 404
  text: job not found

one-that-does-not-exist:
  ask: GET /v1/job/x
  status: 404
  text: job not found

a-change-names-the-reason:
  ask: PUT /v1/jobs
  send: '{"Job": {}}'
  status: 501
  text: raftsim has no jobs

a-change-of-one-names-the-reason:
  ask: PUT /v1/node/11111111-2222-3333-4444-555555555555/drain
  send: '{}'
  status: 501
  text: raftsim has no client nodes

a-list-that-cannot-be-changed:
  ask: PUT /v1/evaluations
  status: 405
  text: Invalid method

an-endpoint-of-nomad-enterprise:
  ask: GET /v1/quotas
  status: 501
  text: Nomad Enterprise only endpoint

auth-methods-need-acls:
  ask: GET /v1/acl/auth-methods
  status: 400
  text: ACL support disabled

no-auth-methods:
  ask: GET /v1/acl/auth-methods
  at: acl
  headers: {X-Nomad-Token: '<mgmt>'}
  status: 200
  json: []

a-namespace-is-described:
  ask: GET /v1/namespace/team
  first:
  - {ask: PUT /v1/namespace, send: '{"Name": "team", "Description": "x", "Meta": {"owner": "eve"}}'}
  status: 200
  part: {Name: team, Description: x, Meta: {owner: eve}, Quota: '', Capabilities: null}

limits-of-a-namespace-have-all-their-fields:
  ask: GET /v1/namespace/limited
  first:
  - {ask: PUT /v1/namespace, send: '{"Name": "limited", "Capabilities": {"enabledTaskDrivers": ["exec"], "New": 1}}'}
  status: 200
  part:
    Capabilities:
      {EnabledTaskDrivers: [exec], DisabledTaskDrivers: null, EnabledNetworkModes: null, DisabledNetworkModes: null}

limits-that-clients-could-not-read:
  ask: PUT /v1/namespace
  send: '{"Name": "limited", "Capabilities": {"EnabledTaskDrivers": "exec"}}'
  status: 400
  text: 'json: cannot unmarshal string into Go struct field structs.NamespaceCapabilities.EnabledTaskDrivers'

metadata-that-clients-could-not-read:
  ask: PUT /v1/namespace
  send: '{"Name": "team", "Meta": {"size": 1}}'
  status: 400
  text: 'json: cannot unmarshal number into Go struct field structs.Namespace.Meta'

a-field-of-nomad-enterprise:
  ask: PUT /v1/namespace
  send: '{"Name": "team", "VaultConfiguration": {"Default": "x"}}'
  status: 500
  like: Nomad Enterprise only endpoint

namespaces-with-variables-are-listed:
  ask: GET /v1/namespaces
  first:
  - {ask: PUT /v1/var/a?namespace=used, send: '{"Items": {"a": "b"}}'}
  status: 200
  part: !with {Name: used}

a-namespace-with-variables-stays:
  ask: DELETE /v1/namespace/full
  first:
  - {ask: PUT /v1/var/a?namespace=full, send: '{"Items": {"a": "b"}}'}
  status: 500
  text: "1 error occurred:\n\t* namespace \"full\" has variables associated with it\n\n"

a-namespace-is-deleted:
  ask: GET /v1/namespace/short
  first:
  - {ask: PUT /v1/namespace/short, send: '{"Name": "short"}'}
  - {ask: DELETE /v1/namespace/short}
  status: 404
  text: Namespace not found

the-default-namespace-stays:
  ask: DELETE /v1/namespace/default
  status: 500
  text: can not delete default namespace

a-wrong-name-of-a-namespace:
  ask: PUT /v1/namespace
  send: '{"Name": "a b"}'
  status: 500
  text: "Invalid namespace \"a b\": 1 error occurred:\n\t* invalid name \"a b\". Must match regex ^[a-zA-Z0-9-]{1,128}$\n\n"

a-token-sees-its-namespaces:
  ask: GET /v1/namespaces
  at: acl
  status: 200
  json: []

a-rotation-replaces-the-root-key:
  ask: GET /v1/operator/keyring/keys
  first:
  - {ask: PUT /v1/operator/keyring/rotate?full=false, as: rotated}
  status: 200
  holds:
  - '[key["KeyID"] for key in body if key["State"] == "active"] == [rotated["Key"]["KeyID"]]'
  - 'any(key["State"] == "inactive" for key in body)'

a-namespace-with-the-name-of-another-object:
  ask: GET /v1/operator/keyring/keys
  first:
  - {ask: PUT /v1/operator/keyring/rotate, as: rotated}
  - {ask: PUT /v1/namespace, send: '{"Name": "RootKey"}'}
  status: 200
  holds: ['rotated["Key"]["KeyID"] in [key["KeyID"] for key in body]']

a-root-key-that-does-not-exist:
  ask: DELETE /v1/operator/keyring/key/nope
  status: 500
  text: root key not found

no-gossip-no-keyring-of-it:
  ask: GET /v1/agent/keyring/list
  status: 500
  like: '^1/1 nodes reported failure: raftsim has no gossip keyring'

a-role-is-no-policy-in-events:
  ask: GET /v1/event/stream?topic=ACLRole
  at: acl
  headers: {X-Nomad-Token: '<mgmt>'}
  first:
  - {ask: PUT /v1/acl/policy/readers, headers: {X-Nomad-Token: '<mgmt>'}, send: '{"Name": "readers"}'}
  - {ask: PUT /v1/acl/role, headers: {X-Nomad-Token: '<mgmt>'}, send: '{"Name": "viewer", "Policies": [{"Name": "readers"}]}'}
  status: 200
  stream: {s: 1, has: ACLRoleUpserted}
  eventually: true

an-old-index-counts-more-than-a-lock:
  ask: PUT /v1/var/held?cas=1
  first:
  - {ask: PUT /v1/var/held?lock-acquire, send: '{"Items": {"a": "b"}}', as: held}
  send: '{"Items": {"a": "c"}}'
  status: 409
  holds: ['body["ModifyIndex"] == held["ModifyIndex"]']

the-page-of-a-server:
  ask: GET /ui/servers
  at: acl
  status: 200
  has: {Content-Type: text/html; charset=utf-8}
  like: Loading cluster status
