"""The `nomad agent` options that `raftsim agent` accepts for compatibility, and their configuration keys.

Each option behaves like the corresponding key. Almost none of them have any effect, and the agent warns about that.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final

import click

from raftsim.cli.arguments.go_style_options import GoCommand, option


def _block_options(block: str, *keys: str, prefix: bool = True) -> dict[str, str]:
    """Map option names, such as -vault-ca-file, to the given keys in a configuration block.

    If `prefix` is false, the option names omit the block's name, as in -ca-file.
    """
    return {(f"{block}_{key}" if prefix else key).replace("_", "-"): f"{block}.{key}" for key in keys}


_FLAGS: Final = {
    "client": "client.enabled",
    "log-include-location": "log_include_location",
    "rejoin": "server.rejoin_after_leave",
    **_block_options("consul", "allow_unauthenticated", "auto_advertise", "checks_use_advertise", "ssl", "verify_ssl"),
    **_block_options("consul", "client_auto_join", "server_auto_join"),
    **_block_options("vault", "allow_unauthenticated", "enabled", "tls_skip_verify"),
}
_WITH_VALUE: Final = {
    "plugin-dir": "plugin_dir",
    "start-join": "server.server_join.start_join",
    **_block_options("acl", "replication_token"),
    **_block_options("client", "intro_token"),
    **_block_options("client", "alloc_dir", "state_dir", "meta", "node_class", "node_pool", prefix=False),
    **_block_options("client", "network_interface", "network_speed", "servers", prefix=False),
    **_block_options("consul", "address", "auth", "ca_file", "cert_file", "key_file", "token"),
    **_block_options("consul", "client_http_check_name", "client_service_name", "server_service_name"),
    **_block_options("consul", "server_http_check_name", "server_rpc_check_name", "server_serf_check_name"),
    **_block_options("vault", "address", "ca_file", "ca_path", "cert_file", "key_file", "tls_server_name"),
    **_block_options("vault", "create_from_role", "namespace", "token"),
}
_NOMAD_ALIASES: Final = {"join": "start-join", "dev-connect": "dev", "dev-consul": "dev", "dev-vault": "dev"}

NOMAD_KEYS: Final = {name.replace("-", "_"): key for name, key in (_FLAGS | _WITH_VALUE).items()}


def nomad_options[F: Callable[..., Any]](function: F) -> F:
    """Add Nomad's agent options to a command, without listing them in the help."""
    for name in _FLAGS:
        function = option(name, help="", hidden=True, default=None)(function)
    for name in _WITH_VALUE:
        function = option(name, value="VALUE", help="", hidden=True, multiple=True)(function)
    return function


class AgentCommand(GoCommand):
    """The agent command. With -nomad, options such as `-join ADDR` mean what they do in Nomad."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        return super().parse_args(ctx, _apply_aliases(args) if {"-nomad", "--nomad"} & {*args} else args)


def _apply_aliases(args: Sequence[str]) -> list[str]:
    renamed = []
    for arg in args:
        name, equals, value = arg.partition("=")
        new_name = _NOMAD_ALIASES.get(name.removeprefix("-").removeprefix("-")) if name.startswith("-") else None
        renamed.append(f"-{new_name}{equals}{value}" if new_name else arg)
    return renamed
