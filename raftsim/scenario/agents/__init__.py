"""The `Target` for the agent tier. It needs asyncio and aiohttp, so other packages import it lazily.

- `agent_target.py`: the target
- `agent_servers.py`: configures, adds, moves, and recovers the agents
- `agent_clients.py`: sends requests from a simulated client process
- `message_faults.py`: loses and duplicates messages

The tier is a key in the scenario's text, so it reaches workers, mutants, traces, and the shrinker without further
arguments.
"""
