"""Tests for settings that would keep other servers from reaching an agent."""

import socket
from typing import Any

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config import load


@pytest.mark.parametrize("key", ["advertise.rpc", "advertise.http"])
@pytest.mark.parametrize("address", ["0.0.0.0", "[::]:80"])
def test_advertised_wildcard_is_an_error_except_for_a_single_server(key: str, address: str) -> None:
    flags = {"server.enabled": True, "data_dir": "/data", key: address}
    for expect in (0, 2):
        with pytest.raises(ConfigError, match=key):
            load([], flags | {"server.bootstrap_expect": expect}, dev=False)
    for config in (load([], flags, dev=True), load([], flags | {"server.bootstrap_expect": 1}, dev=False)):
        (warning,) = config.warnings
        assert address in warning


def test_advertised_hostname_is_accepted() -> None:
    assert load([], {"advertise.rpc": "n1.example"}, dev=True).warnings == ()


@pytest.mark.parametrize(("region", "warns"), [("golbal", True), ("global2", False), ("local", False)])
def test_misspelled_default_region_warns(region: str, warns: bool) -> None:
    assert bool(load([], {"region": region}, dev=True).warnings) is warns


@pytest.mark.parametrize(
    ("flags", "warns"),
    [
        ({}, True),
        ({"name": "n2"}, True),
        ({"name": "unlisted"}, False),
        ({"ports.rpc": 5002}, False),
        ({"ports.rpc": 0}, False),
        ({"advertise.rpc": "a:5002"}, False),
    ],
)
def test_listed_port_that_differs_from_rpc_port_warns(
    monkeypatch: pytest.MonkeyPatch, flags: dict[str, Any], warns: bool
) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "n2")
    servers = [{"name": f"n{number}", "address": f"a:500{number}"} for number in (1, 2, 3)]
    warnings = load([], {"raftsim.servers": servers, **flags}, dev=True).warnings
    assert len(warnings) == int(warns)
    assert all("a:5002" in warning for warning in warnings)
