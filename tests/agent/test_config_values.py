"""Tests for individual configuration values: the accepted formats and the errors for invalid ones."""

import base64
import socket
from pathlib import Path

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config_schema import check_value
from raftsim.agent.config_values import format_duration, parse_duration, show
from raftsim.base.paths import expand_home
from raftsim.network.wire.cluster_key import ClusterKey
from tests.agent.test_config import SERVER, error_of, load_one


@pytest.mark.parametrize("size", [16, 24, 32])
def test_nomad_gossip_key_is_accepted(tmp_path: Path, size: int) -> None:
    encrypt = base64.b64encode(b"k" * size).decode()
    config = load_one(tmp_path, SERVER | {"server": {"enabled": True, "encrypt": encrypt}})
    assert config.key == ClusterKey(b"k" * size, verify=True)


@pytest.mark.parametrize("encrypt", ["topsecret", "dG9wc2VjcmV0", "!" + "a" * 32])
def test_invalid_key_is_not_echoed_in_the_error(tmp_path: Path, encrypt: str) -> None:
    with pytest.raises(ConfigError, match=r"server\.encrypt: .*base64") as caught:
        load_one(tmp_path, SERVER | {"server": {"enabled": True, "encrypt": encrypt}})
    assert encrypt not in str(caught.value)


@pytest.mark.parametrize(
    ("document", "expected"),
    [
        ({"name": True}, "name: must be a non-empty string"),
        ({"name": "${HOSTNAME}"}, "name: expressions"),
        ({"ports": {"http": ""}}, "ports.http: must be an integer"),
        ({"name": "a b"}, "name: must be a single word"),
        ({"ports": 3}, "ports: must be an object, got 3"),
        ({"ports": {"http": "4646x"}}, 'ports.http: must be an integer from 0 to 65535, got "4646x"'),
        ({"ports": {"http": 65536}}, "ports.http: must be an integer from 0 to 65535, got 65536"),
        ({"ports": {"rpc": True}}, "ports.rpc: must be an integer from 0 to 65535, got true"),
        ({"server": {"enabled": "yes"}}, 'server.enabled: must be true or false, got "yes"'),
        ({"server": {"raft_protocol": 1}}, "server.raft_protocol: raft_protocol must be 2 or 3, got 1"),
        ({"server": {"raft_protocol": "4"}}, 'raft_protocol must be 2 or 3, got "4"'),
        ({"server": [{"enabled": True}, 3]}, 'server: must be an object, got [{"enabled": true}, 3]'),
        ({"server": {"raft_multiplier": 11}}, "raft_multiplier cannot be 11. Must be between 1 and 10"),
        ({"server": {"raft_multiplier": -1}}, "raft_multiplier cannot be -1. Must be between 1 and 10"),
        ({"server": {"bootstrap_expect": -1}}, "server.bootstrap_expect: must be an integer from 0"),
        ({"server": {"server_join": {"retry_join": "a"}}}, "server.server_join.retry_join: must be a list"),
        ({"server": {"retry_join": ["a:b"]}}, "server.server_join.retry_join: invalid address 'a:b'"),
        ({"server": {"retry_join": ["http://a:1"]}}, "retry_join: invalid address 'http://a:1'"),
        ({"server": {"retry_join": ["a:1,b:1"]}}, "retry_join: invalid address 'a:1,b:1'"),
        ({"server": {"retry_join": ["provider=aws tag_key=a"]}}, "retry_join: cloud auto-join"),
        ({"bind_addr": "127.0.0.1:4647"}, "bind_addr: invalid host '127.0.0.1:4647'"),
        ({"addresses": {"http": "127.0.0.1,127.0.0.2"}}, "addresses.http: invalid host '127.0.0.1,127.0.0.2'"),
        ({"advertise": {"rpc": "a:0"}}, "advertise.rpc: invalid address 'a:0'"),
        ({"log_level": "loud"}, 'log_level: Invalid log level: "loud". Valid log levels are: TRACE'),
        ({"raftsim": {"servers": []}}, "raftsim.servers: must be a list of 1 to 25 objects"),
        ({"raftsim": {"servers": [{"id": "a"}]}}, "raftsim.servers: each server must be an object"),
        (
            {"raftsim": {"servers": [{"address": "x", "suffrage": "y"}]}},
            "raftsim.servers: each server must be an object",
        ),
        ({"raftsim": {"servers": [{"address": "here"}]}}, "raftsim.servers: invalid address 'here'"),
        ({"nmae": "x"}, 'nmae: unknown key; did you mean "name"?'),
        (
            {"server": {"bootstrap_expct": 3}},
            'server.bootstrap_expct: unknown key; did you mean "server.bootstrap_expect"',
        ),
        ({"bootstrap_expect": 3}, 'bootstrap_expect: unknown key; did you mean "server.bootstrap_expect"?'),
        ({"serverr": {"enabled": True}}, 'serverr: unknown key; did you mean "server"?'),
        ({"xyzzy": 1}, "xyzzy: unknown key"),
        ({"limits": {"http_max_conns_per_client": -1}}, "limits.http_max_conns_per_client: must be >= 0"),
        ({"raftsim": {"http_head_timeout": "0.5s"}}, "raftsim.http_head_timeout: must be between 1s and 86400s"),
        ({"http_api_response_headers": {"X: y": "z"}}, '"X: y" isn\'t a valid header name'),
        ({"http_api_response_headers": {"X": "a\nb"}}, "X: must be a single line"),
        (
            {"http_api_response_headers": {"content-length": "3"}},
            "content-length is set by the server",
        ),
        ({"addresses": {"http": " "}}, "addresses.http: must be 1 to 16"),
        ({"raftsim": {"election_timeout_min": 5}}, "raftsim.election_timeout_min: not a valid duration"),
        ({"raftsim": {"heartbeat_interval": "5"}}, "raftsim.heartbeat_interval: not a valid duration"),
        (
            {"raftsim": {"max_clock_drift": 0}},
            "raftsim.max_clock_drift: must be a number greater than 0 and at most 10",
        ),
        ({"raftsim": {"max_clock_drift": 10.5}}, "raftsim.max_clock_drift: must be a number greater than 0"),
        ({"raftsim": {"max_clock_drift": True}}, "raftsim.max_clock_drift: must be a number greater than 0"),
        (
            {"raftsim": {"max_clock_drift": "1%"}},
            "raftsim.max_clock_drift: must be a number greater than 0",
        ),
        ({"name": "a\u200bb"}, "name: must be a single word"),
        ({"server": {"raft_protocol": 2.0}}, "must be 2 or 3"),
        ({"server": {"raft_multiplier": 1.5}}, "cannot be 1.5"),
        ({"server": {"retry_join": ["a"] * 26}}, "at most 25"),
        ({"server": {"retry_join": ["exec=find"]}}, "exec= isn't supported"),
        ({"limits": {"rpc_max_conns_per_client": "many"}}, "must be an integer"),
        ({"tls": {"tls_min_version": "tls14"}}, "must be tls12 or tls13"),
        ({"tls": {"tls_cipher_suites": "A, B"}}, 'unsupported TLS cipher "A"'),
        ({"raftsim": {"max_clock_drift": -0.5}}, "greater than 0"),
        ({"raftsim": {"owner": "a" * 63}}, "SHA-256"),
        ({"raftsim": {"owner": 7}}, "SHA-256"),
        ({"raftsim": {"machine": "counter"}}, "package.module:factory"),
        ({"raftsim": {"servers": "a:1"}}, "must be a list"),
        ({"raftsim": {"servers": ["a:1"]}}, "must be an object"),
        ({"raftsim": {"servers": [{"address": "a:1", "id": ""}]}}, "non-empty string"),
        ({"http_api_response_headers": ["X"]}, "must map"),
        ({"http_api_response_headers": {"é": "a"}}, "valid header name"),
        ({"http_api_response_headers": {"X": "é"}}, "ASCII"),
        ({"http_api_response_headers": {"X": 1}}, "ASCII"),
        ([], "invalid JSON: expected a key, got ["),
        ("{", "invalid JSON: "),
        ("[" * 100_000, "invalid JSON: "),
        ('{"a":' * 100_000, "20 levels"),
        ('"\udc80"'.encode("utf-8", "surrogatepass").decode("latin-1"), "invalid HCL: "),
    ],
)
def test_invalid_values_report_the_file_and_key(tmp_path: Path, document: object, expected: str) -> None:
    message = error_of(tmp_path, document)
    assert message.startswith(f"{tmp_path / 'a.json'}:")
    assert expected in message


def test_value_coercion_matches_nomad(tmp_path: Path) -> None:
    """Covers quoted numbers and booleans, a block given as a list, mixed-case keys, and no handshake timeout."""
    document = {
        "Data_Dir": "/data",
        "region": 1,
        "ports": [{"http": "37000"}],
        "server": [{"enabled": "true", "Bootstrap_Expect": "3"}, {"raft_multiplier": "2", "raft_protocol": "3"}],
        "raftsim": {"max_clock_drift": "0.5"},
        "http_api_response_headers": [{"A": "1"}, {"B": "${2}"}],
        "limits": {"https_handshake_timeout": "0s", "rpc_handshake_timeout": 0},
        **dict.fromkeys(("name", "datacenter", "log_file", "log_level"), ""),  # not given
        "leave_on_terminate": 1,
    }
    config = load_one(tmp_path, document)
    assert (config.region, config.http_bind[1], config.bootstrap_expect) == ("1", 37000, 3)
    assert (config.raft_multiplier, config.raft_protocol, config.leave_on_terminate) == (2, 3, True)
    assert config.settings.max_clock_drift == 0.5
    assert config.http_response_headers == {"A": "1", "B": "${2}"}
    assert (config.tls.https_handshake_s, config.rpc_limits.handshake_timeout_s) == (86_400, 86_400)
    assert (config.name, config.datacenter, config.log_file) == (socket.gethostname(), "dc1", None)
    assert not config.warnings


def test_ipv6_with_and_without_brackets(tmp_path: Path) -> None:
    rpc = {"addresses": {"http": "::1 [::1]", "rpc": "[::1]"}, "advertise": {"http": "[::1]:80", "rpc": "::1"}}
    config = load_one(tmp_path, SERVER | rpc | {"bind_addr": "::", "server": {"enabled": True, "retry_join": ["::2"]}})
    assert (config.http_hosts, config.rpc_bind) == (("::1",), ("::1", 4647))
    assert (config.http_address, config.rpc_address) == ("[::1]:80", "[::1]:4647")
    assert config.retry_join == ("[::2]:4647",)


def test_zero_retry_interval_uses_default(tmp_path: Path) -> None:
    assert load_one(tmp_path, SERVER, **{"server.server_join.retry_interval": "0s"}).retry_interval_s == 30


def test_tilde_expands_to_the_home_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    config = load_one(tmp_path, SERVER | {"data_dir": "~/data", "log_file": "~/logs/"})
    assert config.data_dir == tmp_path / "data"
    assert config.log_file is not None
    assert config.log_file.path == tmp_path / "logs" / "raftsim.log"


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("500ms", 0.5),
        ("1m30s", 90.0),
        ("0.5s", 0.5),
        ("1h", 3600.0),
        ("250us", 0.00025),
        ("250µs", 0.00025),
        ("1.s", 1.0),
        ("0s", 0.0),
        ("0", 0.0),
    ],
)
def test_durations(text: str, seconds: float) -> None:
    assert parse_duration(text) == pytest.approx(seconds)
    assert parse_duration(format_duration(seconds)) == pytest.approx(seconds)


@pytest.mark.parametrize("text", ["", "5", "s", "-1s", "1 s", "1d", "1s\n", "1" * 80 + "s"])
def test_invalid_durations(text: str) -> None:
    with pytest.raises(ValueError, match="not a valid duration"):
        parse_duration(text)


@pytest.mark.parametrize(
    ("key", "value", "expected"),
    [
        ("server.raft_multiplier", 0, 1),
        ("raftsim.max_clock_drift", 10, 10.0),
        ("raftsim.owner", "a" * 64, "a" * 64),
        ("raftsim.join", "0", False),
        ("raftsim.join", "FALSE", False),
        ("log_level", "err", "ERROR"),
        ("tls.tls_min_version", "tls11", "tls12"),
        ("server.server_join.retry_interval", "2s", 2.0),
        ("server.server_join.retry_join", ["", "a"], ("a:4647",)),
        ("server.server_join.retry_join", ["a:1"] * 25, ("a:1",) * 25),
        ("http_api_response_headers", {"X_a-1": ""}, {"X_a-1": ""}),
    ],
)
def test_edge_values_are_accepted(key: str, value: object, expected: object) -> None:
    assert check_value("test", key, value) == expected


def test_response_header_count_limit() -> None:
    headers = {f"X-{number}": "a" for number in range(32)}
    assert check_value("test", "http_api_response_headers", headers) == headers
    with pytest.raises(ConfigError, match="at most 32"):
        check_value("test", "http_api_response_headers", headers | {"Y": "a"})


@pytest.mark.parametrize(
    ("value", "shown"),
    [
        ("é", '"é"'),
        ("x" * 58, '"' + "x" * 58 + '"'),
        ("x" * 59, '"' + "x" * 56 + "..."),
        ("key=secret provider=aws token=secret", '"provider=aws ...'),
        ("exec=./find secret", '"exec=./find ...'),
    ],
)
def test_show_truncates_and_hides_credentials(value: str, shown: str) -> None:
    assert show(value) == shown


def test_existing_directory_named_tilde_is_not_expanded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "~/data").mkdir(parents=True)
    assert expand_home("~/data") == "~/data"
