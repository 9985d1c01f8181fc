"""The second tier of simulation, in which each server is the real agent, from its configuration file to its HTTP API.

- `world.py`: `AgentWorld`, which runs agents and clients and has the fault primitives. Start reading here.
- `host.py`: a machine that runs one process at a time
- `agent_host.py`: a machine with a disk, which runs the agent
- `agent_output.py`: an agent's standard output
- `client_context.py`: what a client program gets
- `process.py`: a process, with `process_loop.py`, `process_sockets.py`, and `log_routing.py`
- `tcp.py`, `links.py`, `dns.py`: the network
- `disk.py`, `disk_worker.py`: a disk's timing and faults, and the replacement for its threads
- `durable_state.py`: the events about the disk that the checkers need, and that an agent doesn't emit
- `invariants.py`: the Raft checkers, for each history
- `recorder.py`: a run's events, output, and digest
- `traced_events.py`: adapts the events for traces
- `replay_worker.py`: a separate program that replays a custom state machine for `sim/hash_seed_check.py`
- `replay_clock.py`: that program's wall clock
- `replay_effects.py`: keeps that program from repeating side effects

Each agent and each client is a process: an event loop with its own address, clock, and entropy. Pausing or killing a
process means not running its loop, so a kill runs no cleanup. No raftsim module is patched. An agent gets its simulated
parts in these ways:

- Configuration and data files: the `files` argument
- Disk threads, the CPU clock, and memory gauges: `Runtime` in `agent/runtime.py`
- DNS: the resolver's `lookup` argument
- Output, logs, and exit: the arguments of `Runner` in `agent/main.py`
- Signals and background work: its event loop
- Sockets, clocks, and entropy: the standard library, for which `virtual/` stands in

An exception that escapes in any process fails the run. The digest covers every byte sent and every line of output, so
it can differ between platforms and between versions of Python or aiohttp. Latencies and election timeouts come from
`sim/keyed_random.py`.
"""
