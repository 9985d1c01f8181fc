"""The configuration reference lists every key with its range, default and command-line option."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.agent import ConfigError, config_schema, config_values
from raftsim.agent.config import AgentConfig, load
from raftsim.agent.config_schema import check_value
from raftsim.cli.commands.agent import KEYS as OPTIONS
from raftsim.network.limits import HttpLimits, RpcLimits
from raftsim.network.tls.settings import CIPHER_SUITES, VERSIONS, TlsSettings
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from tests.docs.tables import REFERENCE, marked, table

PAGE = REFERENCE / "configuration.md"
KEYS = table(PAGE, "Keys")
NO_VALUE = {
    "None",
    "The bound address",
    "Generated at bootstrap",
    "Unused",
    "The hostname",
    "Same as `bind_addr`",
    "All supported suites",
}
RELATIVE = {
    "`server` in `data_dir`",
    "`1s`, or twice the minimum if you set the minimum",
    "`3.5s`, or `0s` with `-dev` or an RPC port of 0",
}


def defaults() -> AgentConfig:
    return load([], {"server.enabled": True, "data_dir": "/tmp"}, dev=False)


def written(text: str) -> object:
    """The value in a cell of the page, with the type that it has in a configuration file."""
    word = marked(text)[0]
    if word in ("true", "false"):
        return word == "true"
    if word == "{}":
        return {}
    if re.fullmatch(r"\d+\.\d+", word):
        return float(word)
    return int(word) if word.isdigit() else word


def test_every_key_is_documented() -> None:
    assert list(KEYS.column("Description")) == list(config_schema.KEYS)


@pytest.mark.parametrize(
    ("key", "text"), [(key, text) for key, text in KEYS.column("Default").items() if text not in RELATIVE]
)
def test_default(key: str, text: str) -> None:
    default = config_schema.KEYS[key].default
    if text in NO_VALUE:
        assert default in (None, ())
    else:
        assert default == written(text)


def test_schema_defaults_match_settings_classes() -> None:
    config = defaults()
    assert config.settings == Settings(fast_first_election=True)
    assert config.node_settings == NodeSettings(autopilot=True)
    assert (config.http_limits, config.rpc_limits) == (HttpLimits(), RpcLimits())
    assert config.tls == TlsSettings()
    assert config.server_dir == Path("/tmp/server")
    assert config.bootstrap_wait_s == 3.5


def test_reloadable_keys_are_documented() -> None:
    page = PAGE.read_text()
    section = page[page.index("## Reload") : page.index("## Hostnames")]
    named = set(marked(section.partition("If any other key")[0]))
    live = {key for key, entry in config_schema.KEYS.items() if entry.live}
    assert {key for key in live if not key.startswith("tls.")} | {"tls", "tls.http", "tls.rpc"} == named
    assert {key for key in config_schema.KEYS if key.startswith("tls.")} - live == {"tls.http", "tls.rpc"}


def test_addresses_default_to_bind_addr() -> None:
    config = load([], {"server.enabled": True, "data_dir": "/tmp", "bind_addr": "127.0.0.2"}, dev=False)
    assert config.http_bind[0] == config.rpc_bind[0] == "127.0.0.2"
    assert KEYS.column("Default")["addresses.http"] == KEYS.column("Default")["addresses.rpc"] == "Same as `bind_addr`"


def test_unused_keys_have_no_effect() -> None:
    unused = [key for key, text in KEYS.column("Default").items() if text == "Unused"]
    samples = {
        "advertise.serf": "127.0.0.9",
        "disable_update_check": True,
    }
    assert sorted(unused) == sorted(samples)
    config = load([], {"server.enabled": True, "data_dir": "/tmp", **samples}, dev=False)
    assert replace(config, values=defaults().values, warnings=()) == defaults()


@pytest.mark.parametrize(("key", "text"), KEYS.column("Value").items())
def test_range(key: str, text: str) -> None:
    limits = re.match(r"(\d+) to (\d+)(.*)", text)
    if not limits:
        assert not re.match(r"\d", text)
        return
    low, high = int(limits[1]), int(limits[2])

    def of(count: int) -> object:
        if "objects" in limits[3]:
            return [{"address": f"127.0.0.1:{port}"} for port in range(1, count + 1)]
        return " ".join(["127.0.0.1"] * count) if "addresses" in limits[3] else count

    for value in (low, high):
        check_value("test", key, of(value))
    for value in (low - 1, high + 1):
        with pytest.raises(ConfigError):
            check_value("test", key, of(value))


def test_documented_choices_match_accepted_values() -> None:
    assert tuple(marked(KEYS.column("Value")["log_level"])) == config_values.LOG_LEVELS
    assert tuple(marked(KEYS.column("Value")["tls.tls_min_version"])) == VERSIONS
    assert re.findall(r"^- `(TLS_\w+)`$", PAGE.read_text(), re.MULTILINE) == list(CIPHER_SUITES)
    assert config_values.MAX_SERVERS == 25
    assert KEYS.column("Value")["server.server_join.retry_join"] == f"Up to {config_values.MAX_SERVERS} addresses"


def test_documented_flags_match_agent_command() -> None:
    documented = {key: marked(text)[-1] for key, text in KEYS.column("Description").items() if " Flag: " in text}
    assert documented == {key: f"-{name.replace('_', '-')}" for name, key in OPTIONS.items()}


@pytest.mark.parametrize("key", [key for key, text in KEYS.column("Value").items() if text == "`1s` to `24h`"])
def test_timeout_range(key: str) -> None:
    assert [check_value("test", key, value) for value in ("1s", "24h")] == [1, 86_400]
    for value in ("999ms", "24h1ms"):
        with pytest.raises(ConfigError):
            check_value("test", key, value)
