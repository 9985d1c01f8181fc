"""Measure how fast a follower catches up over a slow link: python -m benchmarks.catch_up -help

- `matrix.py`: runs every case in a private network namespace, and prints the tables
- `case.py`: the parameters of one measurement
- `trial.py`: measures one case on live servers
- `servers.py`: what differs between raftsim, Nomad, and etcd
- `shaping.py` and `relay.py`: the link's bandwidth and its delay
- `prediction.py`: runs a case in the simulator

Each value is 32,000 characters of random Base64. None of the systems compresses its peer traffic. They all use their
default durability and timeouts, with pre-vote on and dead server removal off. The snapshot settings make the leader
either keep its whole log or replace the log with one snapshot. The benchmark checks which one the follower received.

Each case runs in a private network namespace that has only loopback, with an MTU of 1,500 bytes. `tc` limits all peer
connections to the follower together, with a queue of 100 ms. The other direction has unlimited bandwidth, and Nomad's
gossip bypasses the link.

The same userspace relay adds the delay for all three systems, so the kernel doesn't need netem. The relay delays data
and new connections, but not TCP's acknowledgments.
"""
