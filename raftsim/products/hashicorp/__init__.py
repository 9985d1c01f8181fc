"""Code shared by Nomad, Consul, and Vault, covering hashicorp/raft, the operator API, and their output formats.

This package isn't a product, so it's not in the registry. raftsim's own servers also use Nomad's API.
"""
