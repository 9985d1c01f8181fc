"""The `nomad agent` options that `raftsim agent` accepts for compatibility, and their configuration keys.

Each option behaves like the corresponding key. Almost none of them have any effect, and the agent warns about that.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import click

from raftsim.cli.arguments.go_style_options import F, GoCommand, option


def _of_block(block: str, *keys: str, prefix: bool = True) -> dict[str, str]:
    """Map option names, such as -vault-ca-file, to the given keys in a configuration block.

    If `prefix` is false, the option names omit the block's name, as in -ca-file.
    """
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
    """Add Nomad's agent options to a command, without listing them in the help."""
    for name in _FLAGS:
        function = option(name, help="", hidden=True, default=None)(function)
    for name in _WITH_VALUE:
        function = option(name, value="VALUE", help="", hidden=True, multiple=True)(function)
    return function


class AgentCommand(GoCommand):
    """The agent command. With -nomad, options such as `-join ADDR` mean what they do in Nomad."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        return super().parse_args(ctx, _renamed(args) if {"-nomad", "--nomad"} & {*args} else args)


def _renamed(args: Sequence[str]) -> list[str]:
    renamed = []
    for arg in args:
        name, equals, value = arg.partition("=")
        new_name = _OTHER_NAMES.get(name.removeprefix("-").removeprefix("-")) if name.startswith("-") else None
        renamed.append(f"-{new_name}{equals}{value}" if new_name else arg)
    return renamed
