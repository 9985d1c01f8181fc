"""Selects the cluster for `why` and `twin` by passing the general options to `products/find_cluster.py`."""

import sys
from collections.abc import Sequence

import click
from click.core import ParameterSource

from raftsim.api_client.client import Client
from raftsim.api_client.tls_options import TlsOptions
from raftsim.cli.printing.terminal import show
from raftsim.products.find_cluster import GivenOptions, find_cluster
from raftsim.products.servers import Servers


def chosen_cluster(clients: Sequence[Client]) -> Servers:
    """Return the cluster that the current command should query, or raise Failure."""
    return find_cluster(clients, given_options(), notify=_print_notice)


def given_options() -> GivenOptions:
    source_of = click.get_current_context().get_parameter_source
    return GivenOptions(
        address_flag=source_of("address") is ParameterSource.COMMANDLINE,
        address_variable=source_of("address") is ParameterSource.ENVIRONMENT,
        token_flag=source_of("token") is ParameterSource.COMMANDLINE,
        tls_flags=any(source_of(name) is ParameterSource.COMMANDLINE for name in TlsOptions._fields),
    )


def connection_flags() -> tuple[str, ...]:
    """Return the region and TLS options on the command line, for suggested commands. The token is never repeated."""
    context = click.get_current_context()
    names = ("region", *TlsOptions._fields)
    given = {
        name: context.params[name]
        for name in names
        if context.get_parameter_source(name) is ParameterSource.COMMANDLINE
    }
    return tuple(
        f"-{name.replace('_', '-')}={str(value).lower() if isinstance(value, bool) else value}"
        for name, value in given.items()
    )


def _print_notice(message: str) -> None:
    show(message, stream=sys.stderr)
