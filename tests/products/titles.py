"""The titles of the products, as in `Observed.product`."""

NOMAD = "Nomad"
CONSUL = "Consul"
VAULT = "Vault"
ETCD = "etcd"
