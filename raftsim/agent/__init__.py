"""The agent: one server process, with its configuration, identity, logs, and signals.

`main.py` runs the process, and `agent.py` builds the server and its HTTP API. The `formats` package parses
configuration files, `config_schema.py` defines their keys, `config_sources.py` merges them, and `config.py` has the
result. Until the agent knows its cluster, `waiting_server.py` stands in for the server. `raftsim.local_cluster` runs
clusters of agents.
"""

from __future__ import annotations


class ConfigError(ValueError):
    """A configuration that an agent cannot use. The message names the source and the key."""
