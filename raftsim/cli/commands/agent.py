"""`raftsim agent`: runs a single server."""

from pathlib import Path
from typing import Any

from raftsim.agent.config import load
from raftsim.agent.config_values import with_unit
from raftsim.agent.main import run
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
    "bootstrap_wait": "raftsim.bootstrap_wait",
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
    if wait := values.get("bootstrap_wait"):  # -retry-interval needs a unit, as it does in Nomad.
        flags[KEYS["bootstrap_wait"]] = with_unit(wait)
    return [Path(path) for path in config], flags


@command(
    "agent",
    ("Start a single server with a temporary data directory", "raftsim agent -dev"),
    ("Start a server from a configuration file", "raftsim agent -config=n1.json"),
    cls=AgentCommand,
)
@option(
    "config",
    value="PATH",
    multiple=True,
    help="A configuration file or directory. Can be repeated, and later files take precedence.",
)
@option("dev", help="Run a single-server cluster. Uses a temporary data directory unless you set one.")
@option("server", help="Run the agent in server mode.", default=None)
@option("data-dir", value="DIR", help="The directory where the server stores its data.")
@option("node", value="NAME", help="The name of this server.")
@option("region", value="NAME", help="The region this server belongs to.")
@option("dc", value="NAME", help="The datacenter this server belongs to.")
@option("bind", value="ADDR", help="The address to listen on. Default: 127.0.0.1.")
@option("http-port", value="PORT", type=int, help="The operator API port, or 0 for any free port. Default: 4646.")
@option("rpc-port", value="PORT", type=int, help="The port for peer traffic, or 0 for any free port. Default: 4647.")
@option("bootstrap-expect", value="N", type=int, help="Number of servers to bootstrap the cluster with.")
@option(
    "bootstrap-wait",
    value="TIME",
    help="How long an empty server listens for its cluster before it bootstraps alone. Default: 3.5s, or 0s with -dev.",
)
@option("retry-join", value="ADDR", multiple=True, help="The RPC address of a server to join. Can be repeated.")
@option("retry-interval", value="TIME", help="How long to wait between join attempts. Default: 30s.")
@option("retry-max", value="N", type=int, help="Maximum number of join attempts. Default: 0 (unlimited).")
@option("join", help="Don't bootstrap. Wait to be added to an existing cluster.", default=None)
@option("cluster-id", value="ID", help="The cluster ID. Default: generated at bootstrap.")
@option("encrypt", value="KEY", help="The shared key that the cluster's servers use to authenticate each other.")
@option(
    "raft-protocol", value="2|3", type=int, help="The Raft protocol version that the operator API emulates. Default: 2."
)
@option(
    "acl-enabled",
    help="Enable ACLs, so that requests need a token. Set this on every server in the cluster.",
    default=None,
)
@option("log-level", value="LEVEL", help="The log level: TRACE, DEBUG, INFO, WARN, ERROR, or OFF. Default: INFO.")
@option("log-json", help="Write logs as JSON.", default=None)
@option(
    "nomad",
    help=(
        "Accept options and files written for Nomad. The Raft protocol defaults to 3, and unknown keys only cause "
        "warnings."
    ),
)
@option(
    "machine",
    value="NAME",
    help="A custom state machine, such as tickets.py:Tickets. Must be the same on every server.",
)
@option("faults", help="Allow fault injection from this host.", default=None)
@option("same-origin", help="Reject cross-origin requests from browsers. Default: true.", default=None)
@option("ready-fd", value="FD", type=int, help="Write a line of JSON to this file descriptor when the agent is ready.")
@option("die-with-parent", help="Exit when the parent process exits.")
@nomad_options
def agent(
    *, config: tuple[str, ...], dev: bool, nomad: bool, ready_fd: int | None, die_with_parent: bool, **values: Any
) -> int:
    """Run a single server in the foreground.

    Configuration files can be HCL, JSON, TOML, or YAML, and use the same keys as a Nomad agent. Command-line options
    override the files. By default, the server only listens on 127.0.0.1. Press Ctrl-C to stop it.
    """
    paths, flags = sources(config, values)
    return run(lambda: load(paths, flags, dev=dev, nomad=nomad), ready_fd=ready_fd, die_with_parent=die_with_parent)
