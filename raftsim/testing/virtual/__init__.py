"""Runs an asyncio program against simulated servers in virtual time. The same seed gives the same run.

- `simulate.py`: the function that tests call
- `virtual_cluster.py`: the servers and their faults, as a test sees them
- `server_ports.py`: the servers' HTTP and RPC ports
- `schedule.py`: advances time while the program and the servers wait
- `event_loop.py`, `sockets.py`, `socket_selectors.py`: asyncio and blocking clients, over `sim/connections.py`
- `threads.py`: threads that take turns
- `process_patches.py`: the standard library functions that are replaced during a simulation
- `isolation.py`: rejects calls that would reach the real world

Only the first three import the simulator. The others use the protocols `Simulation`, `Connections`, and `End`.
"""
