# The secret for the last management token is lost, perhaps because it was on a wiped laptop or was never written down.
# The cluster still works, but operators can't create tokens or remove dead servers. Write access to a server's disk
# proves that you're its operator. A second bootstrap attempt reports a reset index, you write that index to a file, and
# the next bootstrap creates a new token. Lost tokens remain valid until they're deleted.
name: lost-management-token
about: >
  An operator who has lost the management token creates a new one using a reset file on a server's disk. The request is
  rejected if the file is missing or has the wrong index, and each index works only once.
paper: "hashicorp/nomad issues 3405, 6937 and 7777; Nomad's guide to resetting the ACL bootstrap"

cluster: {nodes: 3, acl: true}

steps:
  - until: {leader: one}
  - operator: {put: /v1/acl/bootstrap}
    keep: {first: CreateIndex}
  # The rest of the response, which contains the secret, is discarded.
  - operator: {get: /v1/operator/raft/configuration}
    status: 403
    body: Permission denied

  - operator: {put: /v1/acl/bootstrap}
    status: 400
    body: "ACL bootstrap already done (reset index: ${first})"
  - operator: {put: /v1/acl/bootstrap, reset_file: 1}
    status: 400
    body: "Invalid bootstrap reset index (specified 1, reset index: ${first})"
  - operator:
      put: /v1/acl/bootstrap
      reset_file: ${first}
      send: {BootstrapSecret: 5d1c4f6e-0b7a-4c35-9a4e-6f2f5c1e8b90}
    keep: {second: CreateIndex}
  - operator: {put: /v1/acl/bootstrap, reset_file: "${first}"}
    status: 400
    body: "Invalid bootstrap reset index (specified ${first}, reset index: ${second})"

  - operator: {get: /v1/operator/raft/configuration, token: 5d1c4f6e-0b7a-4c35-9a4e-6f2f5c1e8b90}
    body: {Servers: [{Leader: true}]}

expect: {converged: true}
