"""Runs ordinary Python code in virtual time, for `raftsim.testing.virtual` and `raftsim.agent_sim`.

This package knows a simulator only by the `Simulation`, `Connections`, and `End` protocols.

Running the program:

- `schedule.py`: advances time while the program and the servers are waiting
- `actions.py`: the actions that a test schedules with `after`
- `repairs.py`: distinguishes the calls that repair a fault from those that inject one
- `event_loop.py`, `sockets.py`, `socket_selectors.py`: asyncio and blocking I/O on top of `sim/connections.py`
- `threads.py`, `locks.py`: threads that run one at a time
- `timeline.py`: converts monotonic timestamps from earlier runs and from real time
- `stale_timestamps.py`: reports such timestamps for the wall clock, where they can't be converted
- `scaled_timestamps.py`: reports monotonic timestamps in other units, which can't be converted either
- `clock_callers.py`: finds all of these timestamps, in the data that a clock's callers can see
- `aiohttp_sessions.py`: lends long-lived aiohttp sessions to a run's event loop
- `cache_timers.py`: expires aiocache's entries when a run ends
- `failure.py`: stops a run in a way that the program can't ignore
- `forced_unwinding.py`: ends a retry loop that swallows every exception
- `watchdog.py`: handles real-time limits and calls that block in real time
- `call_stacks.py`: locates the program, and detects debuggers

Patching the process:

- `replacements.py`: what each standard library function does in virtual time
- `stand_ins.py`: chooses between the real function and its replacement on every call
- `stable_hashes.py`, `ordered_set.py`: give sets of threads, futures, and the like the same order in every run
- `temporary_names.py`: repeats `tempfile`'s names without sharing them between processes
- `captured_references.py`: finds the references to those functions that were stored before the run
- `process_patches.py`: installs and removes the stand-ins
- `isolation.py`: rejects calls that would reach the real world
- `cpython_internals.py`: every use of CPython's private interfaces
"""
