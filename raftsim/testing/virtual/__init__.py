"""Runs an asyncio program with simulated servers in virtual time. The same seed gives the same run.

- `simulate.py`: the function for tests, the servers and their faults as a test sees them, and the HTTP and RPC ports of
  the servers, with the code of real ones
- `event_loop.py` and `sockets.py`: asyncio and blocking clients over the connections of `sim/connections.py`
- `threads.py`: threads that take turns, and everything that is refused to them
- `process_patches.py`: lets time pass while the program and the servers wait, and has the functions of Python that are
  replaced meanwhile

Only `simulate.py` knows the simulator. The others use it by the protocols `Simulation`, `Connections` and `End`.
"""
