"""The agent: a single server process, with its configuration, identity, logging, and signal handling.

`main.py` runs the process, and `agent.py` builds the server and its HTTP API. The `formats` package parses
configuration files, `config_schema.py` defines their keys, `config_sources.py` merges them, and `config.py` holds the
result. `startup.py` decides how the server starts, from what `identity.py` and `stored_state.py` find. Until the agent
knows which cluster it belongs to, `waiting_server.py` stands in for the server, and `reserved_incarnation.py`
identifies its disk. `peers_json.py` and `peer_ids.py` recover from quorum loss.
`peer_authentication.py` keeps a server with ACLs from having peers that it can't authenticate.
`process_output.py` writes all output, including the lines from `logs.py`, with `output_queue.py` and `output_files.py`.
`in_process.py` starts an agent inside another program. `raftsim.local_cluster` runs clusters of agents, and
`raftsim.agent_sim` simulates them by replacing the parts in `runtime.py`. `import_state_machine.py` loads a custom
state machine, which the `replay_*.py` modules also run in other processes for the simulator.
"""

from raftsim.base.quoting import escaped


class ConfigError(ValueError):
    """A server's configuration is invalid. The message identifies the source and the key."""

    def __str__(self) -> str:
        return escaped(super().__str__())  # Any key, value, or filename in the message can contain a line break.
