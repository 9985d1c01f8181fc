"""Simulate complete servers in virtual time, on a single thread. The same seed always produces the same run.

- `world.py`: a cluster of raftsim servers. Start here.
- `simulation.py`: the base class, which manages hosts, faults, and requests for any Raft implementation
- `host.py`: a host and its server, with help from `server_config.py`, `server_identities.py`, and `slow_apply.py`
- `joining.py`: joining servers by address
- `virtual_time.py`: the event queue
- `keyed_random.py` and `timer_random.py`: random draws that don't depend on earlier ones, for swarms and agents
- `server_clock.py`: each server's clock and timer
- `network.py`: links, and manual control over held messages
- `connections.py`: TCP connections between servers and client programs
- `request_faults.py`: faults that strike one request of a client
- `interceptions.py`: counts the requests that an `intercept` step waits for
- `disk.py`, `disk_faults.py`, and `file_primitives.py`: disk timing and disk faults
- `disk_content.py`: the interface to a disk's contents. `record_store.py` implements it with in-memory records.
  `byte_store.py` runs the real write-ahead log on `simulated_files.py`, so the real recovery code decides which writes
  survive power loss.
- `simulated_file_system.py`: paths and locks on top of `simulated_files.py`, for all of an agent's files
- `clients.py`: clients that retry requests and record a history. They also work with live servers.
- `workload.py`: the operations that those clients perform
- `reference_machine.py`: the checker for custom state machines, with `state_audit.py`, `hash_seed_check.py`,
  `skipped_snapshots.py`, and `machine_history.py`
- `versions.py` and `version_pair.py`: servers that run two versions of a replicated class
- `sample_requests.py`: the requests that clients send to a custom state machine

Every fault counts how often it takes effect, so a fault that did nothing doesn't go unnoticed. The simulator doesn't
use asyncio, threads, or the wall clock. Each concern has its own random generator, so losing one extra message doesn't
change an election timeout.
"""
