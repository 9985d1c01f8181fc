"""Test probing a single Raft port. test_find_cluster.py covers whole clusters."""

import errno
import socket
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest

from raftsim.products import ports
from raftsim.products.observation import Reachability


def test_lack_of_local_resources_says_nothing_about_the_server(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "create_connection", Mock(side_effect=OSError(errno.EMFILE, "Too many open files")))
    assert ports.probe_port("127.0.0.1:1") is ports.classify_timeout("127.0.0.1", 1) is Reachability.UNKNOWN


def test_probing_dead_running_and_paused_servers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ports, "_TIMEOUT_S", 60)
    with socket.socket() as port, ThreadPoolExecutor() as pool:
        port.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{port.getsockname()[1]}"
        assert ports.probe_port(address) is Reachability.REFUSED
        port.listen()
        answer = pool.submit(ports.probe_port, address)
        with port.accept()[0] as connection:
            assert connection.recv(1) == b""
        assert answer.result() is Reachability.OK
        monkeypatch.setattr(ports, "_TIMEOUT_S", 0.1)
        assert ports.probe_port(address) is Reachability.SILENT
