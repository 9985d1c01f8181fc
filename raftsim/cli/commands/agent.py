"""`raftsim agent`: runs a single server."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.nomad_agent_options import NOMAD_KEYS, AgentCommand, nomad_options

KEYS = {
    "data_dir": "data_dir",
    "node": "name",
    "region": "region",
    "dc": "datacenter",
    "bind": "bind_addr",
    "http_port": "ports.http",
    "rpc_port": "ports.rpc",
    "server": "server.enabled",
    "bootstrap_expect": "server.bootstrap_expect",
    "retry_join": "server.server_join.retry_join",
    "retry_interval": "server.server_join.retry_interval",
    "retry_max": "server.server_join.retry_max",
    "join": "raftsim.join",
    "cluster_id": "raftsim.cluster_id",
    "encrypt": "server.encrypt",
    "raft_protocol": "server.raft_protocol",
    "acl_enabled": "acl.enabled",
    "log_level": "log_level",
    "log_json": "log_json",
    "machine": "raftsim.machine",
    "faults": "raftsim.faults",
    "same_origin": "raftsim.same_origin",
}


def sources(config: tuple[str, ...], values: dict[str, Any]) -> tuple[list[Path], dict[str, Any]]:
    """Return the configuration file paths, and the flag values keyed by their names in a configuration file."""
    keys = KEYS | NOMAD_KEYS
    flags = {keys[name]: value for name, value in values.items() if value not in {None, ()}}
    return [Path(path) for path in config], flags


@command(
    "agent",
    ("Start a single server with temporary data", "raftsim agent -dev"),
    ("Start the server that a file describes", "raftsim agent -config=n1.json"),
    cls=AgentCommand,
)
@option("config", value="PATH", multiple=True, help="A file, or a directory of them. May be repeated: later wins.")
@option("dev", help="A cluster of this one server; without a data directory, on a temporary one.")
@option("server", help="Run a server.", default=None)
@option("data-dir", value="DIR", help="Where the server keeps its data.")
@option("node", value="NAME", help="The name of this server.")
@option("region", value="NAME", help="The region.")
@option("dc", value="NAME", help="The datacenter.")
@option("bind", value="ADDR", help="The address to listen on. Default: 127.0.0.1.")
@option("http-port", value="PORT", type=int, help="The port of the operator API, 0: any free one. Default: 4646.")
@option("rpc-port", value="PORT", type=int, help="The port for peers, 0: any free one. Default: 4647.")
@option("bootstrap-expect", value="N", type=int, help="How many servers the cluster begins with.")
@option("retry-join", value="ADDR", multiple=True, help="The RPC address of a server to meet. May be repeated.")
@option("retry-interval", value="TIME", help="How long to wait until these are tried again. Default: 30s.")
@option("retry-max", value="N", type=int, help="Give up after so many tries. Default: 0, for ever.")
@option("join", help="Begin no cluster, but wait to be added to the one with -cluster-id.", default=None)
@option("cluster-id", value="ID", help="The id of the cluster. Default: generated at bootstrap.")
@option("encrypt", value="KEY", help="The key with which the servers of a cluster know each other.")
@option("raft-protocol", value="2|3", type=int, help="The dialect of the operator API. Default: 2.")
@option(
    "acl-enabled",
    help="Turn on ACLs, so that requests need a token. All servers of a cluster need this option.",
    default=None,
)
@option("log-level", value="LEVEL", help="TRACE, DEBUG, INFO, WARN, ERROR or OFF. Default: INFO.")
@option("log-json", help="Log in JSON.", default=None)
@option("nomad", help="Take options and files made for Nomad: dialect 3 by default, unknown keys are warnings.")
@option("machine", value="NAME", help="Your own state machine, such as tickets.py:Tickets; the same on all servers.")
@option("faults", help="Allow faults to be injected from this machine.", default=None)
@option("same-origin", help="Refuse requests that browsers send for pages of other sites.", default=None)
@option("ready-fd", value="FD", type=int, help="Write a line of JSON to this file descriptor once the agent serves.")
@option("die-with-parent", help="End when the process that started this one ends.")
@nomad_options
def agent(
    *, config: tuple[str, ...], dev: bool, nomad: bool, ready_fd: int | None, die_with_parent: bool, **values: Any
) -> int:
    """Run a single server in the foreground.

    Configuration files can be HCL, JSON, TOML, or YAML, and use the same keys as a Nomad agent. Command-line options
    override the files. By default, the server only listens on 127.0.0.1. Press Ctrl-C to stop it.
    """
    from raftsim.agent.config import load
    from raftsim.agent.main import run

    paths, flags = sources(config, values)
    return run(lambda: load(paths, flags, dev=dev, nomad=nomad), ready_fd=ready_fd, die_with_parent=die_with_parent)
