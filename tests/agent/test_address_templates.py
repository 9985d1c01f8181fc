"""Tests for go-sockaddr templates in addresses."""

from __future__ import annotations

import socket
from typing import Self

import pytest

from raftsim.agent import address_templates, config_values
from raftsim.agent.address_templates import expand_templates


@pytest.mark.linux
def test_interface_address() -> None:
    assert expand_templates('{{ GetInterfaceIP "lo" }}') == "127.0.0.1"
    assert config_values.advertised('{{GetInterfaceIP "lo"}}:4647') == "127.0.0.1:4647"
    assert config_values.hosts('{{ GetInterfaceIP "lo" }} ::1') == ("127.0.0.1", "::1")
    with pytest.raises(ValueError, match=r'^GetInterfaceIP "none0": No such device$'):
        config_values.host('{{ GetInterfaceIP "none0" }}')


class Probe:
    """A fake UDP socket on a host whose address is `own`, or on a host with no route if that's ""."""

    own = ""

    def __init__(self, *_: object) -> None:
        pass

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        pass

    def connect(self, _: object) -> None:
        if not self.own:
            raise OSError

    def getsockname(self) -> tuple[str, int]:
        return self.own, 1


def test_private_address(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "socket", Probe)
    with pytest.raises(ValueError, match="no default route"):
        expand_templates("{{ GetPrivateIP }}")
    monkeypatch.setattr(Probe, "own", "10.1.2.3")
    assert expand_templates("{{ GetPrivateIP }}") == "10.1.2.3"
    monkeypatch.setattr(Probe, "own", "8.8.8.8")
    with pytest.raises(ValueError, match=r"8\.8\.8\.8, isn't private"):
        expand_templates("{{ GetPrivateIP }}")


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("{{ GetOtherIP }}", "unsupported template {{ GetOtherIP }}"),
        ("{{ GetInterfaceIP }}", "unsupported template"),
        ('{{ GetPrivateInterfaces | include "network" "10.0.0.0/8" }}', "unsupported template"),
        ('{{ GetAllInterfaces | sort "size" | attr "address" }}', "unsupported template"),
        ('{{ GetAllInterfaces | include "network" "ten" | attr "address" }}', "'ten'"),
        ('{{ GetAllInterfaces | include "name" "(" | attr "address" }}', r"invalid regular expression '\('"),
        ('{{ GetAllInterfaces | include "name" "^none0$" | attr "address" }}', "no interface"),
        ('{{ GetInterfaceIP "lo }}', "unsupported template"),
        ("{{", "malformed template"),
    ],
)
def test_invalid_templates_are_reported(text: str, problem: str) -> None:
    with pytest.raises(ValueError, match=problem):
        expand_templates(text)


@pytest.mark.parametrize(
    ("template", "address"),
    [
        ("{{ GetInterfaceIP `lo` }}", "127.0.0.1"),
        ("{{ GetAllInterfaces | attr `address` }}", "10.1.0.5"),
        ('{{ GetDefaultInterfaces | exclude "type" "IPv6" | attr "address" }}', "10.1.0.5"),
        ('{{ GetPrivateInterfaces | include "network" "192.168.0.0/16" | attr "address" }}:4647', "192.168.7.5:4647"),
        ('{{GetAllInterfaces|include "name" "^(lo|eth1)$"|exclude "flags" "loopback"|attr "address"}}', "192.168.7.5"),
        (
            '{{ GetAllInterfaces | include "flags" "forwardable|up" | join "address" " " }}',
            "10.1.0.5 192.168.7.5 8.8.8.8",
        ),
        ('{{ GetPublicInterfaces | attr "address" }}', "8.8.8.8"),
        ("{{ GetPublicIP }}", "8.8.8.8"),
        ('{{ GetAllInterfaces | limit 2 | join "address" " " }}', "10.1.0.5 127.0.0.1"),
        ("{{ GetPublicInterfaces | include `type` `IPv6` | limit 1 | attr `address` }}", "2a01:4f8::5"),
        ('{{ GetDefaultInterfaces | exclude "type" "IPv4" | attr "address" }}', "fe80::1"),
    ],
)
@pytest.mark.linux
def test_interface_filters(template: str, address: str, monkeypatch: pytest.MonkeyPatch, tmp_path) -> None:
    interfaces = [
        address_templates.Interface("eth0", "10.1.0.5", is_up=True, is_default=True),
        address_templates.Interface("lo", "127.0.0.1", is_up=True, is_default=False),
        address_templates.Interface("eth1", "192.168.7.5", is_up=True, is_default=False),
        address_templates.Interface("eth2", "192.168.7.6", is_up=False, is_default=False),
        address_templates.Interface("wan", "8.8.8.8", is_up=True, is_default=False),
    ]
    monkeypatch.setattr(address_templates, "_interfaces", lambda: interfaces)
    (tmp_path / "table").write_text(f"fe80{1:028} 02 40 20 80     eth0\n2a0104f8{5:024} 03 40 00 80      wan\n")
    monkeypatch.setattr(address_templates, "_IPV6_TABLE", tmp_path / "table")
    assert expand_templates(template) == address


def test_text_without_templates_is_unchanged() -> None:
    assert expand_templates("n1.example:4647") == "n1.example:4647"
