"""What Nomad, Consul, and Vault share: hashicorp/raft, the operator API, and their output formats.

This isn't a product, so it's not in the registry. raftsim's own servers also use Nomad's API.
"""
