"""Nomad's general options, such as -address and -token, and the API client that they configure."""

import functools
import os
from collections.abc import Callable
from typing import Any

from raftsim.api_client.client import Client, reported
from raftsim.api_client.server_address import DEFAULT_ADDRESS
from raftsim.api_client.tls_options import TlsOptions
from raftsim.cli.arguments.go_style_options import option


def general_options[F: Callable[..., Any]](*, namespace: bool | None, writes: bool) -> list[Callable[[F], F]]:
    """Return the decorators that add Nomad's general options to a command.

    `namespace` specifies whether -namespace has any effect. Pass None if the command defines its own -namespace option.
    If `writes` is true, -allow-real-nomad is also added.
    """

    def string_option(name: str, value: str, variable: str, help: str, default: str = "") -> Callable[[F], F]:
        return option(
            name,
            value=value,
            envvar=variable,
            default=default,
            general=True,
            help=f"{help} Overrides the {variable} environment variable if set.",
        )

    options = [
        string_option(
            "address",
            "<addr>",
            "NOMAD_ADDR",
            f"The address of the server. Default: {DEFAULT_ADDRESS}.",
            DEFAULT_ADDRESS,
        ),
        string_option(
            "region",
            "<region>",
            "NOMAD_REGION",
            "The region to send the request to. Defaults to the server's own region.",
        ),
    ]
    if namespace:
        description = 'The namespace that contains the variables. Default: "default".'
        options.append(string_option("namespace", "<namespace>", "NOMAD_NAMESPACE", description))
    elif namespace is False:  # Every Nomad command accepts this option, even if it doesn't use it.
        options.append(option("namespace", value="<namespace>", help="", hidden=True, expose_value=False))
    options.append(
        string_option("token", "<secret id>", "NOMAD_TOKEN", "The secret ID of the ACL token to authenticate with.")
    )
    options += [
        string_option("ca-cert", "<path>", "NOMAD_CACERT", "A PEM-encoded CA certificate for verifying the server."),
        string_option(
            "ca-path",
            "<path>",
            "NOMAD_CAPATH",
            "A directory of PEM-encoded CA certificates. -ca-cert takes precedence.",
        ),
        string_option(
            "client-cert",
            "<path>",
            "NOMAD_CLIENT_CERT",
            "A client certificate for TLS authentication. Requires -client-key.",
        ),
        string_option("client-key", "<path>", "NOMAD_CLIENT_KEY", "The private key for -client-cert."),
        string_option(
            "tls-server-name",
            "<name>",
            "NOMAD_TLS_SERVER_NAME",
            "The name to verify the server's certificate against. Defaults to the host in -address.",
        ),
        option(
            "tls-skip-verify",
            "insecure",
            envvar="NOMAD_SKIP_VERIFY",
            general=True,
            help=(
                "Don't verify the server's TLS certificate. Overrides the NOMAD_SKIP_VERIFY environment variable if "
                "set."
            ),
        ),
    ]
    color_help = {
        "no-color": "Turn off colored output. Output that matches Nomad's is never colored.",
        "force-color": "Use color even if the output isn't a terminal.",
    }
    options += [option(name, general=True, expose_value=False, help=help) for name, help in color_help.items()]
    if writes:
        description = (
            "Send the change even if the server isn't raftsim. By default, only raftsim servers can be changed."
        )
        options.append(option("allow-real-nomad", general=True, help=description))
    return options


def with_client[F: Callable[..., Any]](
    problem: str = "Error", *, namespace: bool | None = False, writes: bool = False, several: bool = False
) -> Callable[[F], F]:
    """Add Nomad's general options to a command, and pass it the resulting `Client` as its first argument.

    If the command raises ApiError, the error is reported with `problem` as its prefix. If `several` is true, the
    address can be a comma-separated list, and the command receives a list of clients. See `general_options` for the
    other parameters.
    """

    def decorate(function: F) -> F:
        @functools.wraps(function)
        def call(
            *,
            address: str,
            region: str,
            token: str,
            namespace: str = "",
            allow_real_nomad: bool = False,
            **options: Any,
        ) -> Any:
            tls = TlsOptions(**{name: _strip_newlines(options.pop(name)) for name in TlsOptions._fields})
            address = _strip_newlines(address or os.environ.get("NOMAD_ADDR", "")) or DEFAULT_ADDRESS
            clients = [
                Client(
                    server.strip() if several else server,
                    region=_strip_newlines(region),
                    namespace=_strip_newlines(namespace),
                    token=_strip_newlines(token),
                    allow_real_nomad=allow_real_nomad,
                    tls=tls,
                )
                for server in (address.split(",") if several else [address])
            ]
            with reported(problem):
                return function(clients if several else clients[0], **options)

        command: Any = call
        for add_option in reversed(general_options(namespace=namespace, writes=writes)):
            command = add_option(command)
        return command  # type: ignore[no-any-return]

    return decorate


def _strip_newlines(value: Any) -> Any:
    """Strip newlines from a string, since an environment variable's value may have been read from a file."""
    return value.strip("\r\n") if isinstance(value, str) else value
