"""`raftsim agent`: runs one server."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import click

from raftsim.cli.arguments.go_style_options import F, GoCommand, command, option

# The options of `nomad agent` that `raftsim agent` does not need, each with its key in a configuration file.
#
# They are accepted like these keys: nearly all of them have no effect here, which the agent says in a warning.


def _of_block(block: str, *keys: str, prefix: bool = True) -> dict[str, str]:
    """The options that are named after these keys of a block, such as -vault-ca-file. Without `prefix`: -ca-file."""
    return {(f"{block}_{key}" if prefix else key).replace("_", "-"): f"{block}.{key}" for key in keys}


_FLAGS: Final = {
    "client": "client.enabled",
    "log-include-location": "log_include_location",
    "rejoin": "server.rejoin_after_leave",
    **_of_block("consul", "allow_unauthenticated", "auto_advertise", "checks_use_advertise", "ssl", "verify_ssl"),
    **_of_block("consul", "client_auto_join", "server_auto_join"),
    **_of_block("vault", "allow_unauthenticated", "enabled", "tls_skip_verify"),
}
_WITH_VALUE: Final = {
    "plugin-dir": "plugin_dir",
    "start-join": "server.server_join.start_join",
    **_of_block("acl", "replication_token"),
    **_of_block("client", "intro_token"),
    **_of_block("client", "alloc_dir", "state_dir", "meta", "node_class", "node_pool", prefix=False),
    **_of_block("client", "network_interface", "network_speed", "servers", prefix=False),
    **_of_block("consul", "address", "auth", "ca_file", "cert_file", "key_file", "token"),
    **_of_block("consul", "client_http_check_name", "client_service_name", "server_service_name"),
    **_of_block("consul", "server_http_check_name", "server_rpc_check_name", "server_serf_check_name"),
    **_of_block("vault", "address", "ca_file", "ca_path", "cert_file", "key_file", "tls_server_name"),
    **_of_block("vault", "create_from_role", "namespace", "token"),
}
_OTHER_NAMES: Final = {"join": "start-join", "dev-connect": "dev", "dev-consul": "dev", "dev-vault": "dev"}

NOMAD_KEYS: Final = {name.replace("-", "_"): key for name, key in (_FLAGS | _WITH_VALUE).items()}


def nomad_options(function: F) -> F:
    """Declare these options. The help does not list them."""
    for name in _FLAGS:
        function = option(name, help="", hidden=True, default=None)(function)
    for name in _WITH_VALUE:
        function = option(name, value="VALUE", help="", hidden=True, multiple=True)(function)
    return function


class AgentCommand(GoCommand):
    """With -nomad, the options that have another meaning in Nomad have that one: `-join ADDR`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        return super().parse_args(ctx, _renamed(args) if {"-nomad", "--nomad"} & {*args} else args)


def _renamed(args: Sequence[str]) -> list[str]:
    renamed = []
    for arg in args:
        name, equals, value = arg.partition("=")
        other = _OTHER_NAMES.get(name.removeprefix("-").removeprefix("-")) if name.startswith("-") else None
        renamed.append(f"-{other}{equals}{value}" if other else arg)
    return renamed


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
    """The paths of the configuration files, and the values of the options by their keys in such files."""
    return [Path(path) for path in config], {
        (KEYS | NOMAD_KEYS)[name]: value for name, value in values.items() if value not in {None, ()}
    }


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
    """Run one server in the foreground.

    Its configuration is HCL, JSON, TOML or YAML with the keys of a Nomad agent; options win over files. Everything is
    bound to 127.0.0.1 unless asked otherwise. Ctrl-C stops the server.
    """
    from raftsim.agent.config import load
    from raftsim.agent.main import run

    paths, flags = sources(config, values)
    return run(lambda: load(paths, flags, dev=dev, nomad=nomad), ready_fd=ready_fd, die_with_parent=die_with_parent)
