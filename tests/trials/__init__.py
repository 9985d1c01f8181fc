"""Random trials that grade raftsim's verdicts against real Nomad, Consul, Vault, and etcd clusters.

The harness builds each cluster and measures its state without importing raftsim, so the two can't share a mistake.
"""
