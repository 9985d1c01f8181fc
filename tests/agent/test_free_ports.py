"""Finding and reserving free ports."""

import socket

import pytest

from raftsim.agent.free_ports import free_ports, reserve
from tests.capabilities import require_ipv6


def test_free_ports_are_unique_and_bindable() -> None:
    ports = free_ports("127.0.0.1", 20)
    assert len(set(ports)) == 20
    for port in ports:
        socket.create_server(("127.0.0.1", port)).close()


@pytest.mark.parametrize("host", ["127.0.0.1", "::1"])
def test_reserved_port_is_exclusive_but_bindable(host: str) -> None:
    if host == "::1":
        require_ipv6()
    (port,) = free_ports(host, 1)
    assert not reserve(host, port)
    with socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET):
        assert not reserve(host, port)


def test_free_ports_fails_for_non_local_address() -> None:
    with pytest.raises(OSError, match=r"no free port found on 192\.0\.2\.1"):
        free_ports("192.0.2.1", 1)


def test_resolution_error_is_not_treated_as_a_busy_port(monkeypatch: pytest.MonkeyPatch) -> None:
    def bind(*_):
        raise socket.gaierror

    monkeypatch.setattr(socket.socket, "bind", bind)
    with pytest.raises(socket.gaierror):
        free_ports("typo", 1)
