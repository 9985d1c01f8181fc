"""Tests for configuration defaults, interdependent keys, and reloads."""

import json
import socket
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config import (
    AgentConfig,
    LogFile,
    choose_ports,
    keys_needing_restart,
    load,
    with_live_keys,
    with_open_file_limit,
)
from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.network.limits import HttpLimits
from raftsim.network.tls.settings import TlsSettings

SERVER = {"server": {"enabled": True}, "data_dir": "/data"}


def write(path: Path, document: object) -> Path:
    path.write_text(document if isinstance(document, str) else json.dumps(document))
    return path


def load_one(tmp_path: Path, document: object, **flags: Any) -> AgentConfig:
    return load([write(tmp_path / "a.json", document)], flags, dev=False)


def error_of(tmp_path: Path, document: object) -> str:
    with pytest.raises(ConfigError) as raised:
        load_one(tmp_path, document)
    message = str(raised.value)
    assert "\n" not in message
    return message


def test_dev_mode_defaults() -> None:
    config = load([], {}, dev=True)
    assert (config.http_bind, config.rpc_bind) == (("127.0.0.1", 4646), ("127.0.0.1", 4647))
    assert (config.http_address, config.rpc_address) == ("127.0.0.1:4646", "127.0.0.1:4647")
    assert (config.region, config.datacenter, config.name) == ("global", "dc1", socket.gethostname())
    assert (config.raft_protocol, config.log_level, config.log_json) == (2, "INFO", False)
    assert (config.leave_on_interrupt, config.leave_on_terminate, config.faults) == (False, False, False)
    assert config.data_dir is None
    assert not config.warnings


def test_every_key_is_applied(tmp_path: Path) -> None:
    document = {
        "name": "n1",
        "region": "eu",
        "datacenter": "dc9",
        "data_dir": str(tmp_path),
        "bind_addr": "127.0.0.2",
        "ports": {"http": 5646, "rpc": 5647, "serf": 5648},
        "addresses": {"http": "127.0.0.3"},
        "advertise": {"http": "10.0.0.1", "rpc": "10.0.0.1:99"},
        "server": {
            "enabled": True,
            "bootstrap_expect": 3,
            "raft_protocol": 3,
            "raft_multiplier": 2,
            "server_join": {"retry_join": ["10.0.0.2", "10.0.0.3:7", "[::1]"]},
        },
        "client": {"enabled": False},
        "log_level": "warn",
        "log_json": True,
        "leave_on_interrupt": True,
        "leave_on_terminate": True,
        "disable_update_check": True,
        "tls": {
            "http": True,
            "rpc": True,
            "ca_file": "ca.pem",
            "cert_file": "mine.pem",
            "key_file": "mine-key.pem",
            "verify_server_hostname": True,
            "verify_https_client": True,
            "tls_min_version": "tls13",
            "tls_cipher_suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
        },
        "raftsim": {
            "cluster_id": "c",
            "servers": [{"id": "x", "address": "10.0.0.1:99", "name": "n1"}, {"address": "10.0.0.2:99"}],
            "election_timeout_min": "300ms",
            "election_timeout_max": "0.5s",
            "heartbeat_interval": "50ms",
            "faults": True,
        },
    }
    config = load_one(tmp_path, document)
    assert config.member_name == "n1.eu"
    assert config.datacenter == "dc9"
    assert config.data_dir == tmp_path
    assert config.http_bind == ("127.0.0.3", 5646)
    assert config.rpc_bind == ("127.0.0.2", 5647)
    assert config.http_address == "10.0.0.1:5646"
    assert config.rpc_address == "10.0.0.1:99"
    assert (config.bootstrap_expect, config.raft_protocol) == (3, 3)
    assert config.retry_join == ("10.0.0.2:4647", "10.0.0.3:7", "[::1]:4647")
    assert (config.log_level, config.log_json) == ("WARN", True)
    assert config.leave_on_interrupt
    assert config.leave_on_terminate
    assert config.tls == TlsSettings(
        http=True,
        rpc=True,
        ca_file="ca.pem",
        cert_file="mine.pem",
        key_file="mine-key.pem",
        verify_server_hostname=True,
        verify_https_client=True,
        min_version="tls13",
        cipher_suites=("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"),
    )
    assert config.cluster_id == "c"
    assert [(server.id, server.address, server.name) for server in config.servers] == [
        ("x", "10.0.0.1:99", "n1"),
        ("", "10.0.0.2:99", ""),
    ]
    settings = config.settings  # already multiplied by raft_multiplier
    assert (settings.election_timeout_min_s, settings.election_timeout_max_s) == (0.6, 1.0)
    assert settings.heartbeat_interval_s == 0.1
    assert config.faults
    assert not config.warnings


def test_lease_reads_and_clock_drift_bound(tmp_path: Path) -> None:
    rules = {"lease_reads": True, "fast_failover": False, "max_clock_drift": 0.25}
    settings = load_one(tmp_path, SERVER | {"raftsim": rules}).settings
    assert (settings.lease_reads, settings.lease_s) == (True, 0.4)


@pytest.mark.parametrize(
    ("document", "expected"),
    [
        ({"data_dir": "/d"}, "Must specify either server or dev mode"),
        ({"server": {"enabled": True}}, 'Must specify "data_dir" config option or "data-dir" CLI flag'),
        (
            SERVER | {"raftsim": {"heartbeat_interval": "2s"}},
            "a.json:1: raftsim.heartbeat_interval must be less",
        ),
        (
            SERVER | {"raftsim": {"election_timeout_min": "300ms", "election_timeout_max": "200ms"}},
            "raftsim.election_timeout_max must not be less",
        ),
        (SERVER | {"tls": {"http": True}}, "a.json:1: tls.http requires tls.cert_file and tls.key_file"),
        (
            SERVER | {"raftsim": {"lease_reads": True}},
            "raftsim.fast_failover",
        ),
        (
            SERVER | {"raftsim": {"lease_reads": True, "fast_failover": False, "max_clock_drift": 9}},
            "lease lasts 0.05 s",
        ),
        (
            SERVER | {"raftsim": {"dead_after": "2s"}},
            "raftsim.dead_after must be longer",
        ),
    ],
)
def test_missing_and_conflicting_keys(tmp_path: Path, document: object, expected: str) -> None:
    assert expected in error_of(tmp_path, document)


def test_max_election_timeout_defaults_to_twice_the_min(tmp_path: Path) -> None:
    config = load_one(tmp_path, SERVER | {"raftsim": {"election_timeout_min": "2s"}})
    assert config.settings.election_timeout_max_s == 4.0


def test_autopilot_is_enabled_by_default(tmp_path: Path) -> None:
    default = load_one(tmp_path, SERVER).node_settings
    assert (default.autopilot, default.dead_after_s) == (True, 60.0)
    changed = load_one(tmp_path, SERVER | {"raftsim": {"autopilot": False, "dead_after": "5s"}}).node_settings
    assert (changed.autopilot, changed.dead_after_s) == (False, 5.0)


def test_wildcard_address_is_advertised_as_loopback(tmp_path: Path) -> None:
    config = load_one(tmp_path, SERVER | {"bind_addr": "0.0.0.0"})
    assert config.rpc_bind == ("0.0.0.0", 4647)
    assert config.rpc_address == "127.0.0.1:4647"


def test_zero_ports_are_chosen_unless_the_file_lists_addresses(tmp_path: Path) -> None:
    zero = {"ports": {"http": 0, "rpc": 0}}
    config = choose_ports(load_one(tmp_path, SERVER | zero))
    assert config.rpc_bind[1] > 0
    assert config.http_bind[1] not in {0, config.rpc_bind[1]}
    assert config.rpc_address == f"127.0.0.1:{config.rpc_bind[1]}"
    listed = load_one(tmp_path, SERVER | zero | {"raftsim": {"servers": [{"address": "127.0.0.1:1"}]}})
    with pytest.raises(ConfigError, match=r"ports\.rpc can't be 0"):
        choose_ports(listed)


def test_multiple_http_addresses(tmp_path: Path) -> None:
    config = load_one(tmp_path, SERVER | {"addresses": {"http": "127.0.0.1 127.0.0.2"}})
    assert config.http_hosts == ("127.0.0.1", "127.0.0.2")
    assert config.http_bind == ("127.0.0.1", 4646)


def test_server_can_have_a_separate_data_directory(tmp_path: Path) -> None:
    assert load_one(tmp_path, SERVER).server_dir == Path("/data/server")
    own = {"server": {"enabled": True, "data_dir": "/fast"}}
    assert load_one(tmp_path, SERVER | own).server_dir == Path("/fast")


def test_limits_are_applied(tmp_path: Path) -> None:
    limits = {"http_max_conns_per_client": 7, "rpc_max_conns_per_client": 8, "rpc_handshake_timeout": "9s"}
    ours = {
        "http_max_conns": 11,
        "http_max_head": 2048,
        "http_max_headers": 16,
        "http_max_body": 4096,
        "http_head_timeout": "1s",
        "http_body_timeout": "2s",
        "http_idle_timeout": "3s",
        "http_unread_timeout": "4s",
    }
    config = load_one(tmp_path, SERVER | {"limits": limits, "raftsim": ours})
    assert config.http_limits == HttpLimits(11, 7, 2048, 16, 4096, 1, 2, 3, 4)
    assert (config.rpc_limits.max_inbound_per_address, config.rpc_limits.handshake_timeout_s) == (8, 9)
    assert load_one(tmp_path, SERVER).http_limits == HttpLimits()


def test_reload_applies_only_live_keys(tmp_path: Path) -> None:
    """Only keys marked `live` change; the others are reported."""
    running = load_one(tmp_path, SERVER)
    changed = load_one(
        tmp_path,
        SERVER
        | {
            "log_level": "DEBUG",
            "log_json": True,
            "region": "eu",
            "leave_on_terminate": True,
            "limits": {"http_max_conns_per_client": 7},
            "http_api_response_headers": {"A": "b"},
        },
    )
    reloaded = with_live_keys(running, changed)
    assert (reloaded.log_level, reloaded.leave_on_terminate, reloaded.http_limits) == (
        "DEBUG",
        True,
        changed.http_limits,
    )
    assert reloaded.http_response_headers == {"A": "b"}
    assert (reloaded.log_json, reloaded.region) == (False, "global")
    assert keys_needing_restart(running, changed) == ("region", "log_json")
    assert keys_needing_restart(running, running) == ()


def test_clients_get_half_of_the_open_file_limit(tmp_path: Path) -> None:
    config = load_one(tmp_path, SERVER)
    assert with_open_file_limit(config, 10_000) == replace(config, max_open_files=10_000)
    assert with_open_file_limit(config, 1001).http_limits == replace(config.http_limits, max_conns=500)


def test_initial_autopilot_config(tmp_path: Path) -> None:
    assert load_one(tmp_path, SERVER).node_settings.first_autopilot == AutopilotConfig()
    block = {"min_quorum": 3, "last_contact_threshold": "-1s", "cleanup_dead_servers": False}
    changed = load_one(tmp_path, SERVER | {"autopilot": block}).node_settings.first_autopilot
    assert changed == AutopilotConfig(min_quorum=3, last_contact_threshold_ns=-(10**9), cleanup_dead_servers=False)


def test_start_join_is_tried_once(tmp_path: Path) -> None:
    server = {"enabled": True, "start_join": ["127.0.0.1"]}
    config = load_one(tmp_path, SERVER | {"server": server})
    assert (config.retry_join, config.retry_max) == (("127.0.0.1:4647",), 1)
    with pytest.raises(ConfigError, match=r"^retry_join and start_join cannot both be defined$"):
        load_one(tmp_path, SERVER | {"server": {**server, "retry_join": ["127.0.0.2"]}})


@pytest.mark.parametrize(
    ("flags", "expected"),
    [
        ({}, None),
        ({"ports.serf": 0}, None),
        ({"ports.serf": 4647}, None),
        ({"ports.serf": 4648}, ("127.0.0.1", 4648)),
        ({"ports.serf": 1, "addresses.serf": "::1"}, ("::1", 1)),
    ],
)
def test_serf_port_is_only_bound_if_it_is_a_separate_port(flags: dict[str, Any], expected: object) -> None:
    assert load([], flags, dev=True).gossip_bind == expected


def test_repr_hides_secrets() -> None:
    shown = repr(load([], {"raftsim.owner": "f" * 64, "server.encrypt": "a2tr" * 8}, dev=True))
    assert "f" * 64 not in shown
    assert "k" * 24 not in shown


def test_prometheus_metrics_default_to_enabled_only_in_dev_mode(tmp_path: Path) -> None:
    assert load([], {}, dev=True).prometheus_metrics
    assert not load_one(tmp_path, SERVER).prometheus_metrics


def test_explicit_ports_are_kept(tmp_path: Path) -> None:
    config = load_one(tmp_path, SERVER | {"raftsim": {"servers": [{"address": "127.0.0.1:4647"}]}})
    assert choose_ports(config) == config


def test_dead_after_must_exceed_two_election_timeouts(tmp_path: Path) -> None:
    def document(dead_after: str) -> object:
        return SERVER | {"raftsim": {"election_timeout_max": "3s", "dead_after": dead_after}}

    assert load_one(tmp_path, document("6001ms")).node_settings.dead_after_s == 6.001
    for dead_after in ("1s", "6s"):
        assert "(6 s)" in error_of(tmp_path, document(dead_after))


@pytest.mark.parametrize(
    ("timeout", "prefix"), [("50ms", "command line: raftsim.heartbeat_interval"), ("1m", "raftsim.dead_after")]
)
def test_conflict_is_never_attributed_to_a_default(timeout: str, prefix: str) -> None:
    with pytest.raises(ConfigError, match=f"^{prefix}"):
        load([], {"raftsim.election_timeout_min": timeout}, dev=True)


def test_log_rotation_settings_are_applied() -> None:
    config = load([], {"log_file": "/logs/a.log", "log_rotate_bytes": 9, "log_rotate_max_files": 2}, dev=True)
    assert config.log_file == LogFile(Path("/logs/a.log"), max_bytes=9, max_files=2)


def test_reload_changes_tls_files_but_does_not_enable_tls() -> None:
    running = load([], {}, dev=True)
    flags = {"tls.http": True, "tls.rpc": True, "tls.ca_file": "a", "tls.cert_file": "b", "tls.key_file": "c"}
    changed = load([], flags, dev=True)
    assert with_live_keys(running, changed).tls == TlsSettings(ca_file="a", cert_file="b", key_file="c")
    assert keys_needing_restart(running, changed) == ("tls.http", "tls.rpc")
