"""Measure how fast a follower catches up over a slow link: python -m benchmarks.catch_up -help

- `matrix.py`: runs every case in a private network namespace, and prints the tables
- `case.py`: the parameters of one measurement
- `trial.py`: measures one case on live servers
- `servers.py`: what differs between raftsim, Nomad, and etcd
- `shaping.py` and `relay.py`: the link's bandwidth and its delay
- `prediction.py`: runs a case in the simulator
"""
