"""Finds the cluster that a command reads: by -address, or by the variables of Nomad, Consul, Vault and etcd.

A token goes only to a server of the product that it belongs to, in the header of that product. So a server of an
unknown product is asked for its product first, without a token.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import click
from click.core import ParameterSource

from raftsim.api_client.client import TOKEN, ApiError, Client, is_header_value
from raftsim.api_client.connectors import TlsOptions
from raftsim.base.errors import Failure
from raftsim.products.observed_cluster import CONSUL, ETCD, NOMAD, RAFTSIM, VAULT

STATUS: Final = "/v1/raftsim/status"
SEAL_OF_VAULT: Final = "/v1/sys/seal-status"
_TIMEOUT_S: Final = 5.0  # for the product, which a server tells without a leader
_NOMAD_ADDRESS: Final = "NOMAD_ADDR"
_TRUE: Final = ("1", "t", "true")
_FALSE: Final = ("0", "f", "false")


class Variables(NamedTuple):
    """The names of the environment variables of a product, and the header of its token."""

    address: str
    token: str
    header: str
    tls: tuple[str, str, str, str, str]  # as the first fields of TlsOptions
    skip_verify: tuple[str, Collection[str]]  # a variable, and its values that trust any server


VARIABLES: Final = {
    CONSUL: Variables(
        "CONSUL_HTTP_ADDR",
        "CONSUL_HTTP_TOKEN",
        "X-Consul-Token",
        ("CONSUL_CACERT", "CONSUL_CAPATH", "CONSUL_CLIENT_CERT", "CONSUL_CLIENT_KEY", "CONSUL_TLS_SERVER_NAME"),
        ("CONSUL_HTTP_SSL_VERIFY", _FALSE),
    ),
    VAULT: Variables(
        "VAULT_ADDR",
        "VAULT_TOKEN",
        "X-Vault-Token",
        ("VAULT_CACERT", "VAULT_CAPATH", "VAULT_CLIENT_CERT", "VAULT_CLIENT_KEY", "VAULT_TLS_SERVER_NAME"),
        ("VAULT_SKIP_VERIFY", _TRUE),
    ),
    ETCD: Variables(
        "ETCDCTL_ENDPOINTS",
        "ETCDCTL_USER",
        "Authorization",
        ("ETCDCTL_CACERT", "", "ETCDCTL_CERT", "ETCDCTL_KEY", ""),
        ("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", _TRUE),
    ),
}


@dataclass(frozen=True, slots=True)
class Servers:
    """Servers of one cluster. `product`: "" if it is not known yet. `token`: for etcd `user:password`."""

    clients: Sequence[Client]
    product: str = ""
    token: str = ""

    @property
    def address(self) -> str:
        return ",".join(client.address for client in self.clients)


def find_cluster(clients: Sequence[Client]) -> Servers:
    """The servers of -address or, without it, of the variables. `clients`: those of Nomad's general options.

    A raftsim server at the default address comes before the variables of Consul, Vault and etcd, so that a drill works
    where they are set. Raises Failure.
    """
    source = click.get_current_context().get_parameter_source("address")
    if source is ParameterSource.COMMANDLINE:
        return identified(Servers(clients))
    others = [product for product, names in VARIABLES.items() if _value(names.address)]
    if not others:
        return Servers(clients)
    if source is ParameterSource.ENVIRONMENT:
        _say_choice(_NOMAD_ADDRESS, clients[0].address, others)
        return Servers(clients)
    if _is_raftsim(clients[0]):
        _say_choice("a raftsim server", clients[0].address, others)
        return Servers(clients, RAFTSIM)
    product, *rest = others
    servers = _of_variables(product)
    if rest:
        _say_choice(VARIABLES[product].address, servers.address, rest)
    return servers


def identified(servers: Servers) -> Servers:
    """The servers with their product and its token, one that answers first. If none does, they get no token."""
    for owner, clients in _with_certificates(servers.clients):
        for client in clients:
            try:
                product = _product(client.without_nomad({}).within(_TIMEOUT_S))
            except ApiError:
                continue
            if owner in ("", product):
                others = [one for one in clients if one is not client]
                return _with_token(replace(servers, product=product, clients=[client, *others]))
    return replace(servers, clients=[client.without_nomad({}) for client in servers.clients])


def _with_certificates(clients: Sequence[Client]) -> Iterator[tuple[str, Sequence[Client]]]:
    """The clients as they are; then, unless options name certificates, with those of each product's variables."""
    yield "", clients
    sources = map(click.get_current_context().get_parameter_source, TlsOptions._fields)
    if ParameterSource.COMMANDLINE not in sources and clients[0].address.startswith("https:"):
        for product, names in VARIABLES.items():
            if any(tls := _tls_of(names)):
                yield product, [Client(one.address, token=one.headers.get(TOKEN, ""), tls=tls) for one in clients]


def _product(client: Client) -> str:
    """The product of a server, from requests that need no token. Raises ApiError."""
    for path in (SEAL_OF_VAULT, STATUS):  # a standby of Vault passes the second on to its leader, which may be frozen
        answer = client.ask(path)
        if answer.raftsim:
            return RAFTSIM
        if isinstance(document := answer.document(), dict) and document.keys() & {"errors", "sealed"}:
            return VAULT
    version = client.ask("/version").document()
    if isinstance(version, dict) and "etcdserver" in version:
        return ETCD
    return CONSUL if isinstance(client.ask("/v1/catalog/datacenters").document(), list) else NOMAD


def _with_token(servers: Servers) -> Servers:
    """The servers with clients that send the token of the product: that of -token, or else of its own variable."""
    names = VARIABLES.get(servers.product)
    if names is None:  # Nomad's general options have the variables of Nomad and raftsim
        return servers
    explicit = click.get_current_context().get_parameter_source("token") is ParameterSource.COMMANDLINE
    token = servers.clients[0].headers.get(TOKEN, "") if explicit else _value(names.token)
    if not is_header_value(token):
        raise Failure(f"{names.token} has a character that an HTTP header cannot have")
    headers = {names.header: token} if token and servers.product != ETCD else {}
    if servers.product == VAULT and (namespace := _value("VAULT_NAMESPACE")):
        headers["X-Vault-Namespace"] = namespace
    return replace(servers, token=token, clients=[client.without_nomad(headers) for client in servers.clients])


def _tls_of(names: Variables) -> TlsOptions:
    variable, trusting = names.skip_verify
    paths = dict(zip(TlsOptions._fields, map(_value, names.tls), strict=False))
    return TlsOptions(**paths, tls_skip_verify=_value(variable).lower() in trusting)


def _of_variables(product: str) -> Servers:
    names = VARIABLES[product]
    tls = _tls_of(names)
    secure = any(tls) if product == ETCD else product == CONSUL and _value("CONSUL_HTTP_SSL").lower() in _TRUE
    scheme = "https" if secure else "http"  # of an address without one
    addresses = [one.strip() for one in _value(names.address).split(",")]
    clients = [Client(one if "://" in one else f"{scheme}://{one}", tls=tls) for one in addresses if one]
    return _with_token(Servers(clients, product))


def _is_raftsim(client: Client) -> bool:
    try:
        return client.without_nomad({}).within(_TIMEOUT_S).ask(STATUS).raftsim
    except ApiError:
        return False


def _say_choice(chosen: str, address: str, others: Sequence[str]) -> None:
    ignored = " and ".join(VARIABLES[product].address for product in others)
    verb = "is" if len(others) == 1 else "are"
    option = f"-address=${VARIABLES[others[0]].address}"
    print(f"Reading {chosen}, {address}. {ignored} {verb} set, too: {option} reads that one.", file=sys.stderr)  # noqa: T201


def _value(variable: str) -> str:
    return os.environ.get(variable, "").strip("\r\n")
