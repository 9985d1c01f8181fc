"""Runs an asyncio program against simulated servers in virtual time. The same seed always produces the same run.

- `simulate.py`: the function that tests call
- `virtual_cluster.py`: the interface that tests use to inspect servers and inject faults
- `virtual_target.py`: lets its steps wait while the program runs, and `step_polls.py` wakes them
- `program_run.py`: gives a program the clock and the network of a simulated cluster
- `server_ports.py`: the servers' HTTP and RPC ports
- `connection_tap.py`, `wire_requests.py`: find the requests on the program's connections, for faults to strike
- `request_search.py`: repeats a test with each fault that can strike its requests. `search_run.py` is one such run,
  `search_report.py` describes the result, and `search_output.py` prints it.
- `safeguard_refusals.py`: names the program's removals that only a safeguard stopped
- `example_program.py`: does the same as `simulate.py` for the rest of a property test's example
- `program_requests.py`: records the requests of that example's client
- `request_moments.py`, `concurrent_faults.py`: inject faults during a program's requests

`raftsim.virtual` provides the event loop, sockets, threads, and clocks.
"""
