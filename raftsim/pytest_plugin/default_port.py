"""Keeps a test that uses `raftsim_cluster` away from a server on the default ports, which is probably the user's own.

A client without an address falls back on the HTTP port. Other processes are redirected through the address variable.
That only happens if the port is in use, because python-nomad prefers the variable to its `host` argument. A client in
this process may have been created earlier, so its connections to that port and the RPC port are ended and rejected.
"""

import errno
import gc
import os
import socket
import sys
from collections.abc import Collection
from contextlib import suppress
from functools import cache
from typing import Any, Final

import pytest

from raftsim.base.loopback import is_localhost, localhost_ports
from raftsim.local_cluster.errors import ClusterError
from raftsim.network.addresses import RPC_PORT
from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.programs import adapter_of
from raftsim.products.registry import PRODUCTS

_NOWHERE: Final = "http://127.0.0.1:1"  # for the fixtures that run before the cluster has an address
_LISTEN_ADDRESSES: Final = ("127.0.0.1", "0.0.0.0", "::1", "::")  # On macOS, only the exact address conflicts.
_GUARD: Final[pytest.StashKey[DefaultPortGuard | None]] = pytest.StashKey()


class DefaultPortGuard:
    """Protects the server on `ports`, which are the default ports that are in use, until `close` is called."""

    def __init__(self, product: Product, ports: Collection[int]) -> None:
        self._variable = product.address_variable
        self._port = product.client_port
        self._original = os.environ.get(self._variable)
        self._ports = ports
        _rejected_ports().update(ports)
        _end_connections(ports)
        if self.is_exposed():
            os.environ[self._variable] = _NOWHERE

    def is_exposed(self) -> bool:
        """Return whether the variable has no other server's address, so that clients need to be redirected."""
        address = os.environ.get(self._variable, "")
        return self._port in self._ports and (address in ("", _NOWHERE) or self._port in localhost_ports(address))

    def redirect(self, address: str) -> str:
        """Point the variable at `address`, and return a notice for the user."""
        os.environ[self._variable] = address
        return (
            f"A server is listening on port {self._port}, so raftsim_cluster set {self._variable} to the test's first "
            "leader. Some clients, such as python-nomad, prefer that variable to a host argument."
        )

    def close(self) -> None:
        _rejected_ports().difference_update(self._ports)
        if self._original is None:
            os.environ.pop(self._variable, None)
        else:
            os.environ[self._variable] = self._original


def guard_default_port(item: pytest.Item) -> DefaultPortGuard | None:
    """Return the test's guard, or None if the ports are free. A new guard outlasts any later fixtures."""
    if _GUARD not in item.stash:
        product = _product(item.config.getoption("raftsim_on"))
        ports = [port for port in (product.client_port, RPC_PORT) if _is_in_use(port)]
        guard = item.stash[_GUARD] = DefaultPortGuard(product, ports) if ports else None

        def finish() -> None:
            del item.stash[_GUARD]  # A plugin may run the test again.
            if guard is not None:
                guard.close()

        item.addfinalizer(finish)
    return item.stash[_GUARD]


def _product(on: str) -> Product:
    with suppress(ClusterError):  # The fixture reports an unknown product.
        if on:
            return PRODUCTS[adapter_of(on).product]
    return PRODUCTS[RAFTSIM]


def _is_in_use(port: int) -> bool:
    """Probe the port without connecting to it. Concurrent probes don't conflict, because they don't listen."""
    for host in _LISTEN_ADDRESSES:
        try:
            with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
                if sys.platform != "win32":  # There, this option would share a port that's in use.
                    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                probe.bind((host, port))
        except OSError as error:
            if error.errno == errno.EADDRINUSE:
                return True
    return False


def _end_connections(ports: Collection[int]) -> None:
    """Make pooled clients reconnect. Their sockets stay open, because the clients still own them."""
    for connection in gc.get_objects():
        if issubclass(type(connection), socket.socket):  # `isinstance` would evaluate a lazy proxy.
            with suppress(OSError):
                if _local_port(connection.getpeername()) in ports:
                    socket.socket.shutdown(connection, socket.SHUT_RDWR)  # An SSLSocket's own method would drop TLS.


def _local_port(address: object) -> int | None:
    match address:
        case (str(host), int(port), *_) if is_localhost(host):
            return port
    return None


@cache
def _rejected_ports() -> set[int]:
    """Return the ports on localhost that this process can't connect to."""
    ports: set[int] = set()

    def reject(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "socket.connect" and ports and (port := _local_port(arguments[1])) in ports:
            raise ConnectionRefusedError(
                errno.ECONNREFUSED,
                f"a test that uses raftsim_cluster can't connect to the server on port {port}. "
                "Give the client raftsim_cluster.address or raftsim_cluster.rpc_address(name)",
            )

    sys.addaudithook(reject)  # A hook can't be removed, so it's only added once it's needed.
    return ports
