"""Keeps a test that uses `raftsim_cluster` away from the user's own servers, on the default ports or in the shell.

A client without an address falls back on the HTTP port. Other processes are redirected through the address variable.
That only happens if the port is in use, because python-nomad prefers the variable to its `host` argument. A client in
this process may have been created earlier, so its connections to that port and the RPC port are ended and rejected.
So are those to the address that the variable had in the shell.
"""

import errno
import os
import socket
import sys
from collections.abc import Collection
from contextlib import ExitStack, suppress
from typing import Final

import pytest

from raftsim.base.loopback import hosts_and_ports, is_localhost, localhost_ports
from raftsim.local_cluster.errors import ClusterError
from raftsim.network.addresses import RPC_PORT
from raftsim.products.facts import RAFTSIM, Product
from raftsim.products.programs import adapter_of
from raftsim.products.registry import PRODUCTS
from raftsim.pytest_plugin import shell_variables
from raftsim.pytest_plugin.blocked_servers import blocked

_NOWHERE: Final = "http://127.0.0.1:1"  # for the fixtures that run before the cluster has an address
_LISTEN_ADDRESSES: Final = ("127.0.0.1", "0.0.0.0", "::1", "::")  # On macOS, only the exact address conflicts.
_GUARD: Final[pytest.StashKey[DefaultPortGuard | None]] = pytest.StashKey()


class DefaultPortGuard:
    """Redirects clients away from `ports`, which are the default ports that are in use, until `close` is called."""

    def __init__(self, product: Product, ports: Collection[int]) -> None:
        self._variable = product.address_variable
        self._port = product.client_port
        self._original = os.environ.get(self._variable)
        self._ports = ports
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
        if self._original is None:
            os.environ.pop(self._variable, None)
        else:
            os.environ[self._variable] = self._original


def guard_own_servers(item: pytest.Item) -> DefaultPortGuard | None:
    """Block the user's own servers, and return the test's guard, or None if the default ports are free.

    Both outlast any later fixtures.
    """
    if _GUARD not in item.stash:
        product = _product(item.config.getoption("raftsim_on"))
        ports = [port for port in (product.client_port, RPC_PORT) if _is_in_use(port)]
        cleanup = ExitStack()
        item.addfinalizer(cleanup.close)
        for port in ports:
            _block(cleanup, [("127.0.0.1", port)], f"the server on port {port}")
        for key in filter(None, (product.key, product.fork_of)):
            variable = PRODUCTS[key].address_variable
            if servers := _shell_servers(item.config, variable):
                _block(cleanup, servers, f"the server in your shell's {variable}")
        guard = item.stash[_GUARD] = DefaultPortGuard(product, ports) if ports else None
        cleanup.callback(item.stash.__delitem__, _GUARD)  # A plugin may run the test again.
        if guard is not None:
            cleanup.callback(guard.close)
    return item.stash[_GUARD]


def _block(cleanup: ExitStack, servers: Collection[tuple[str, int]], description: str) -> None:
    advice = "Give the client raftsim_cluster.address or raftsim_cluster.rpc_address(name)"
    message = f"a test that uses raftsim_cluster can't connect to {description}. {advice}"
    cleanup.enter_context(blocked(servers, message))


def _shell_servers(config: pytest.Config, variable: str) -> list[tuple[str, int]]:
    """Return the servers in the shell's `variable`. A free port on localhost is left for the test to use."""
    servers = hosts_and_ports(shell_variables.initial(config).get(variable, ""))
    return [(host, port) for host, port in servers if not is_localhost(host) or _is_in_use(port)]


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
