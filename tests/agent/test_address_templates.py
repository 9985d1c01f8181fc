"""Tests for go-sockaddr templates in addresses."""

import socket
from types import SimpleNamespace
from typing import Self

import pytest

from raftsim.agent import address_templates, config_values
from raftsim.agent.address_templates import expand_templates
from raftsim.base import system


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
        ('{{ GetAllInterfaces | include "name" "' + "(" * 256 + '" | attr "address" }}', "invalid regular expression"),
        ('{{ GetAllInterfaces | include "name" "' + "(" * 2000 + '" | attr "address" }}', "at most 256 characters"),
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


@pytest.fixture
def fake_host(monkeypatch: pytest.MonkeyPatch, tmp_path) -> None:
    """Replace the kernel's interfaces. The default one is eth0, and tun0 has no IPv4 address."""
    interfaces = {
        "lo": ("127.0.0.1", 0x49),
        "tun0": None,
        "down0": ("10.2.0.5", 0x02),
        "eth0": ("10.1.0.5", 0x43),
        "link0": ("169.254.7.7", 0x43),
        "cast0": ("224.0.0.9", 0x43),
        "enx00e04c680001": ("10.0.0.5", 0x43),
    }

    def ioctl(_, request: int, ifreq: bytes) -> bytes:
        assert len(ifreq) >= 40
        if not (interface := interfaces.get(ifreq[:16].rstrip(b"\0").decode())):
            raise OSError(19, "No such device")
        address, flags = interface
        value = bytes(4) + socket.inet_aton(address) if request == system.SIOCGIFADDR else bytes([flags])
        return ifreq[:16] + value.ljust(24, b"\0")

    monkeypatch.setattr(socket, "socket", Probe)
    monkeypatch.setattr(Probe, "own", "10.1.0.5")
    monkeypatch.setattr(socket, "if_nameindex", lambda: list(enumerate(interfaces)))
    monkeypatch.setattr(system, "fcntl", SimpleNamespace(ioctl=ioctl))
    monkeypatch.setattr(address_templates, "_IPV6_TABLE", tmp_path / "missing")


@pytest.mark.usefixtures("fake_host")
@pytest.mark.parametrize(
    ("pipeline", "addresses"),
    [
        ("GetAllInterfaces | limit 3", "10.1.0.5,127.0.0.1,10.2.0.5"),
        ("GetDefaultInterfaces", "10.1.0.5"),
        ("GetPrivateInterfaces | include `type` `IP`", "10.1.0.5,10.0.0.5"),
        ("GetAllInterfaces | exclude `flags` `up`", "10.2.0.5"),
        ("GetAllInterfaces | exclude `flags` `forwardable`", "127.0.0.1,169.254.7.7,224.0.0.9"),
        ("GetAllInterfaces | limit 2 | exclude `address` `^10`", "127.0.0.1"),
        ("GetAllInterfaces | include `network` `10.2.3.4/16`", "10.2.0.5"),
    ],
)
def test_interfaces_are_read_from_the_kernel(pipeline: str, addresses: str) -> None:
    assert expand_templates("{{" + pipeline + " | join `address` `,` }}") == addresses


@pytest.mark.usefixtures("fake_host")
@pytest.mark.parametrize(
    "pipeline",
    [
        "",
        "GetPrivateIP `eth0`",
        "GetPrivateIP | attr `address`",
        "GetPrivateIP | ?",
        "GetPublicIP `eth0`",
        "GetPublicIP | attr `address`",
        "GetInterfaceIP ``",
        "GetInterfaceIP `lo` `eth0`",
        "GetInterfaceIP `lo` | attr `address`",
        "GetUnknownIP",
        "GetUnknownIP `lo`",
        "GetAllInterfaces",
        "GetAllInterfaces `lo`",
        "GetAllInterfaces `lo` | attr `address`",
        "GetAllInterfaces | attr",
        "GetAllInterfaces | attr `name`",
        "GetAllInterfaces | attr `address` `,`",
        "GetAllInterfaces | join `address`",
        "GetAllInterfaces | limit | attr `address`",
        "GetAllInterfaces | limit 1 2 | attr `address`",
        "GetAllInterfaces | limit `one` | attr `address`",
        "GetAllInterfaces | offset 1 | attr `address`",
        "GetAllInterfaces | include 1 | attr `address`",
        "GetAllInterfaces | sort `name` `lo` | attr `address`",
        "GetAllInterfaces | include `name` | attr `address`",
        "GetAllInterfaces | include `name` `lo` `eth0` | attr `address`",
        "GetAllInterfaces | include `size` `8` | attr `address`",
        "GetAllInterfaces | limit 0 | include `flags` `up|fast` | attr `address`",
    ],
)
def test_unsupported_pipeline_is_rejected_on_any_host(pipeline: str) -> None:
    with pytest.raises(ValueError, match="unsupported template"):
        expand_templates("{{" + pipeline + "}}", anywhere=True)


@pytest.mark.usefixtures("fake_host")
@pytest.mark.parametrize(
    "template",
    [
        "{{ GetPublicIP }}",
        "{{ GetInterfaceIP `tun0` }}",
        "{{ GetAllInterfaces | include `type` `IPv6` | attr `address` }}",
        "{{ GetAllInterfaces | include `flags` `up|loopback|forwardable` | attr `address` }}",
    ],
)
def test_missing_address_has_a_placeholder_only_on_request(template: str) -> None:
    with pytest.raises(address_templates.AddressNotFound):
        expand_templates(template)
    assert expand_templates(template, anywhere=True) == "192.0.2.1"
