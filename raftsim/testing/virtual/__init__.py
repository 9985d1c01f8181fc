"""Runs an asyncio program against simulated servers in virtual time. The same seed always produces the same run.

- `simulate.py`: the function that tests call
- `virtual_cluster.py`: the interface that tests use to inspect servers and inject faults
- `server_ports.py`: the servers' HTTP and RPC ports
- `schedule.py`: advances time while the program and the servers are waiting
- `event_loop.py`, `sockets.py`, `socket_selectors.py`: asyncio and blocking I/O on top of `sim/connections.py`
- `threads.py`: threads that run one at a time
- `process_patches.py`: replaces standard library functions during a simulation
- `isolation.py`: rejects calls that would reach the real world

Only the first three modules import the simulator. The rest use the `Simulation`, `Connections`, and `End` protocols.
"""
