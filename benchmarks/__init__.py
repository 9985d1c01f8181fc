"""Benchmark raftsim, etcd, and PySyncObj locally. Each benchmark starts and stops its own servers on loopback."""
