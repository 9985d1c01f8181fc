"""The simulator: complete servers in virtual time, in one thread. The same seed gives the same run.

- `world.py`: a cluster of raftsim's own servers. Start here.
- `simulation.py`: its base class, with the machines, faults, and requests of any Raft implementation
- `host.py`: one machine and its server, using `server_config.py`, `server_identities.py`, and `slow_apply.py`
- `joining.py`: servers that contact each other by address
- `virtual_time.py`: the event queue; `server_clock.py`: each server's clock and timer
- `network.py`: links, and messages that are held manually
- `connections.py`: TCP connections between servers and client programs
- `disk.py`: the timing of a disk; `disk_faults.py`: its faults
- `disk_content.py`: the interface to a disk's content. `record_store.py` keeps records in memory. `byte_store.py` runs
  the real log on `simulated_files.py`, so the real recovery code decides which writes survive a power loss.
- `clients.py`: clients that retry and record their history, also against live servers; `workload.py`: their operations
- `reference_machine.py`: checks a custom state machine; `sample_requests.py`: the requests that clients send to it

Every fault counts its effects (`felt`), so that a fault without an effect is noticed. The simulator does not use
asyncio, threads or the time of day. Each purpose has its own random generator: one more lost message does not change an
election timeout.
"""
