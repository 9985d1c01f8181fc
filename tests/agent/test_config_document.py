"""Tests of the configuration in /v1/agent/self: it has every key that Nomad's clients use."""

from typing import Any

import pytest

from raftsim.agent.config import load
from raftsim.agent.config_document import document

SHOWN: dict[str, Any] = dict(
    document(
        load(
            [],
            {
                "name": "n1",
                "server.enabled": True,
                "data_dir": "/data",
                "ports.rpc": 5000,
                "server.raft_multiplier": 3,
                "server.server_join.retry_join": ["10.0.0.2:4647"],
                "telemetry.prometheus_metrics": True,
                "tls.rpc": True,
                "tls.cert_file": "server.pem",
                "tls.key_file": "server-key.pem",
                "tls.ca_file": "ca.pem",
                "tls.tls_min_version": "tls13",
            },
            dev=False,
        )
    )
)


def test_all_blocks_are_present() -> None:
    single = {"BindAddr", "DataDir", "Datacenter", "DevMode", "EnableDebug", "LogLevel", "NodeName", "Region"}
    blocks = {"ACL", "Addresses", "AdvertiseAddrs", "Client", "HTTPAPIResponseHeaders", "Ports", "Server", "TLSConfig"}
    assert single | blocks | {"Telemetry", "Version"} <= set(SHOWN)
    assert SHOWN["ACL"]["Enabled"] is SHOWN["Client"]["Enabled"] is SHOWN["TLSConfig"]["EnableHTTP"] is False
    assert SHOWN["TLSConfig"]["EnableRPC"] is True
    assert (SHOWN["TLSConfig"]["CAFile"], SHOWN["TLSConfig"]["TLSMinVersion"]) == ("ca.pem", "tls13")
    assert SHOWN["Telemetry"] == {"CollectionInterval": "1s", "PrometheusMetrics": True}
    assert (SHOWN["Server"]["RaftMultiplier"], SHOWN["Server"]["RaftProtocol"]) == (3, 2)
    assert SHOWN["Raftsim"] is SHOWN["Server"]["Enabled"] is True
    assert SHOWN["Server"]["ServerJoin"]["RetryInterval"] == 30_000_000_000
    assert SHOWN["Server"]["ServerJoin"]["RetryJoin"] == ["10.0.0.2:4647"]


@pytest.mark.parametrize("block", ["Addresses", "AdvertiseAddrs", "Ports"])
def test_serf_address_equals_rpc_address(block: str) -> None:
    assert sorted(SHOWN[block]) == ["HTTP", "RPC", "Serf"]
    assert SHOWN[block]["Serf"] == SHOWN[block]["RPC"]


def test_effective_addresses_are_reported() -> None:
    assert SHOWN["Ports"] == {"HTTP": 4646, "RPC": 5000, "Serf": 5000}
    assert SHOWN["AdvertiseAddrs"]["RPC"] == "127.0.0.1:5000"


def document_for(flags: dict[str, Any]) -> dict[str, Any]:
    return document(load([], flags, dev=True))


def test_separate_serf_port_is_advertised_on_the_rpc_host() -> None:
    shown = document_for(
        {"addresses.rpc": "127.0.0.2", "addresses.serf": "::1", "ports.serf": 4648, "advertise.rpc": "a:1"}
    )
    assert shown["BindAddr"] == "127.0.0.2"
    assert shown["Addresses"] == {"HTTP": "127.0.0.1", "RPC": "127.0.0.2", "Serf": "::1"}
    assert shown["AdvertiseAddrs"] == {"HTTP": "127.0.0.1:4646", "RPC": "a:1", "Serf": "a:4648"}
    assert shown["Ports"] == {"HTTP": 4646, "RPC": 4647, "Serf": 4648}


def test_optional_settings_are_reported_only_if_set() -> None:
    assert (SHOWN["LogFile"], SHOWN["Server"]["DefaultSchedulerConfig"]) == ("", None)
    shown = document_for({"log_file": "/a.log", "server.default_scheduler_config.scheduler_algorithm": "spread"})
    assert shown["LogFile"] == "/a.log"
    scheduler = shown["Server"]["DefaultSchedulerConfig"]
    assert (scheduler["SchedulerAlgorithm"], scheduler["CreateIndex"], scheduler["ModifyIndex"]) == ("spread", 0, 0)
