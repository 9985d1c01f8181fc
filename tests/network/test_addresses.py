"""Parsing, validating, and joining `host:port` addresses."""

import pytest

from raftsim.network.addresses import (
    GOSSIP_PORT,
    HTTP_PORT,
    RPC_PORT,
    endpoint,
    has_name,
    host_of,
    is_address,
    join_address,
    split_address,
)


@pytest.mark.parametrize(
    ("text", "expected"),
    [("a", ("a", 9)), ("a:1", ("a", 1)), ("::1", ("::1", 9)), ("[::1]", ("::1", 9)), ("[::1]:2", ("::1", 2))],
)
def test_splitting_and_joining(text: str, expected: tuple[str, int]) -> None:
    assert split_address(text, 9) == expected
    assert split_address(join_address(*expected), 1) == expected


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("127.0.0.1:4647", ("127.0.0.1", 4647)),
        ("[::1]:80", ("::1", 80)),
        ("[fe80::1%eth0]:80", ("fe80::1%eth0", 80)),
        ("n_1.example:65535", ("n_1.example", 65535)),
    ],
)
def test_valid_addresses(address: str, expected: tuple[str, int]) -> None:
    assert endpoint(address) == expected
    assert is_address(address)


@pytest.mark.parametrize(
    "address",
    [
        *("", "n1", ":4647", "n1:", "n1:0", "n1:65536", "n1:-1", "n1:4x", "[]:1", "n1:\u0661", "::1", "::1:80"),
        *("[n1]:80", "http://n1:80", " n1:80", "n1:80,n2:80", "n1 n2:80", "10.0.0.300:80", "a..b:80"),
        *("n1:000080", "[::11:80", "[fe80::1%]:80", "[fe80::1%!]:80"),
    ],
)
def test_invalid_addresses(address: str) -> None:
    with pytest.raises(ValueError, match="invalid address"):
        endpoint(address)
    assert not is_address(address)


@pytest.mark.parametrize("text", ["n1.example", "10.0.0.1", "::1", "[::1]", "[::]", "fe80::1%eth0"])
def test_valid_hosts(text: str) -> None:
    assert host_of(text) == text.strip("[]")


@pytest.mark.parametrize(
    "text", ["", "n1:80", "[::1]:80", "http://n1", "n1,n2", "n1 ", "10.0.0", "[n1]", "a\0", ":::", "1::1]"]
)
def test_invalid_hosts(text: str) -> None:
    with pytest.raises(ValueError, match="invalid host"):
        host_of(text)


@pytest.mark.parametrize(
    ("address", "expected"), [("n1.example:80", True), ("10.0.0.1:80", False), ("[::1]:80", False)]
)
def test_has_name(address: str, expected: bool) -> None:
    assert has_name(address) == expected


def test_default_ports_match_nomad() -> None:
    assert (HTTP_PORT, RPC_PORT, GOSSIP_PORT) == (4646, 4647, 4648)
