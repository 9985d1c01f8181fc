"""Run PySyncObj under `raftsim test`. These modules can be imported without the library.

- `adapter.py` has the `Raft` class, which drives one `SyncObj` and exposes its state.
- `sandbox.py` imports the library, and replaces its clock, randomness, files, and logger.
- `memory_files.py` is the file system that the library's own journal and snapshot code runs on.
- `peer_links.py` is the transport, and `figure_2.py` describes its messages to the checkers.
- `replica.py` is the state machine, and `durable_state.py` saves the files.
- `library.py` has the catalog entry and the known issues.

A crash is a killed process, so everything that the library wrote survives. The library never syncs its files, so it
makes no promise about power loss.

Membership changes aren't tested. The library's log holds additions and removals rather than configurations, and a new
server treats itself as a voter before any log says so. That's outside the model that the checkers follow.
"""
