"""The ways to bootstrap a cluster, from the "Initial servers" table in docs/reference/startup.md."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any
from uuid import NAMESPACE_DNS, uuid5

INITIAL = ("n1", "n2", "n3")

Addresses = Mapping[str, str]  # RPC addresses by server name


class Admission(Enum):
    """How a server with an empty disk becomes a member of a running cluster."""

    RETRY_JOIN = auto()
    SERVER_JOIN = auto()
    ADD_PEER = auto()


@dataclass(frozen=True)
class Settings:
    """One server's bootstrap settings. `servers` and `join` are the keys in the `raftsim` block."""

    expect: int = 0
    retry_join: tuple[str, ...] = ()
    servers: Addresses | None = None
    join: bool = False


@dataclass(frozen=True)
class Style:
    """A way to configure a cluster.

    `initial` returns the settings of n1, n2, or n3, given its name and those three servers' addresses. `added` returns
    the settings of a later server, given the same addresses and that server's own entry.
    """

    raft_protocol: int
    initial: Callable[[str, Addresses], Settings]
    added: Callable[[Addresses, Addresses], Settings]
    cluster_id: str = ""

    def blocks(self, settings: Settings) -> dict[str, Any]:
        """Return the `server` and `raftsim` blocks of a configuration file."""
        server: dict[str, Any] = {
            "enabled": True,
            "raft_protocol": self.raft_protocol,
            "bootstrap_expect": settings.expect,
            "server_join": {"retry_join": settings.retry_join, "retry_interval": "200ms"},
        }
        # Autopilot must not remove a dead server before the operator does, however slow the test host is.
        extensions: dict[str, Any] = {"join": settings.join, "cluster_id": self.cluster_id, "dead_after": "1h"}
        if settings.servers:
            extensions["servers"] = [self._entry(name, address) for name, address in settings.servers.items()]
        return {"server": server, "raftsim": extensions}

    def _entry(self, name: str, address: str) -> dict[str, str]:
        entry = {"name": name, "address": address}
        return entry | {"id": str(uuid5(NAMESPACE_DNS, name))} if self.raft_protocol == 3 else entry


def _single_server(name: str, _addresses: Addresses) -> Settings:
    return Settings(expect=1) if name == "n1" else Settings(join=True)


def _single_server_with_retry_join(name: str, addresses: Addresses) -> Settings:
    return Settings(expect=1 if name == "n1" else 0, retry_join=tuple(addresses.values()))


def _complete_retry_join(_name: str, addresses: Addresses) -> Settings:
    return Settings(expect=3, retry_join=tuple(addresses.values()))


def _seed_address(_name: str, addresses: Addresses) -> Settings:
    return Settings(expect=3, retry_join=(addresses["n1"],))


def _followers_without_expect(name: str, addresses: Addresses) -> Settings:
    return Settings(expect=3 if name == "n1" else 0, retry_join=tuple(addresses.values()))


def _no_addresses(_name: str, _addresses: Addresses) -> Settings:
    return Settings(expect=3)


def _servers_list(_name: str, addresses: Addresses) -> Settings:
    return Settings(servers=addresses)


def _server_hcl(_name: str, addresses: Addresses) -> Settings:
    return Settings(expect=len(addresses), retry_join=tuple(addresses.values()), servers=addresses)


def _added_with_retry_join(addresses: Addresses, _own: Addresses) -> Settings:
    return Settings(retry_join=tuple(addresses.values()))


def _added_with_raftsim_join(_addresses: Addresses, _own: Addresses) -> Settings:
    return Settings(join=True)


def _added_with_extended_server_hcl(addresses: Addresses, own: Addresses) -> Settings:
    return _server_hcl("", {**addresses, **own})


def _added_like(initial: Callable[[str, Addresses], Settings]) -> Callable[[Addresses, Addresses], Settings]:
    """Give later servers a copy of n2's settings."""
    return lambda addresses, _: initial("n2", addresses)


STYLES = {
    "single-server": Style(2, _single_server, _added_with_raftsim_join),
    "single-server-with-retry-join": Style(3, _single_server_with_retry_join, _added_with_retry_join),
    "complete-retry-join": Style(2, _complete_retry_join, _added_like(_complete_retry_join)),
    "seed-address": Style(3, _seed_address, _added_like(_seed_address)),
    "followers-without-expect": Style(2, _followers_without_expect, _added_with_retry_join),
    "manual-join": Style(3, _no_addresses, _added_like(_no_addresses)),
    "servers-list": Style(3, _servers_list, _added_with_raftsim_join),
    "server-hcl": Style(2, _server_hcl, _added_with_extended_server_hcl),
    "configured-cluster-id": Style(2, _server_hcl, _added_with_raftsim_join, cluster_id="production"),
}
