"""Test that an accepted setting either takes effect or causes a warning that says why it doesn't."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config import AgentConfig, load
from raftsim.agent.config_schema import BLOCKS, KEYS
from raftsim.machine.scheduler_config import SchedulerConfig
from tests.agent.processes import get, running


def loaded(directory: Path, *documents: dict[str, Any]) -> AgentConfig:
    for number, document in enumerate(documents):
        (directory / f"{number}.json").write_text(json.dumps(document))
    return load([directory], {}, dev=True)


def nested(key: str, value: object) -> dict[str, Any]:
    name, _, rest = key.partition(".")
    return {name: nested(rest, value) if rest else value}


def test_null_is_the_same_as_omitting_any_key_or_block(tmp_path: Path) -> None:
    defaults = loaded(tmp_path, {}).values
    for key in [*KEYS, *BLOCKS, "server.retry_join", "vault", "telemetry.statsd_address"]:
        if "default_scheduler_config." not in key:  # an empty block still replaces the default configuration
            config = loaded(tmp_path, nested(key, None))
            assert (config.values, config.warnings) == (defaults, ()), key


def test_null_in_lists_and_maps_and_later_files(tmp_path: Path) -> None:
    later = {
        "name": None,
        "server": [{"retry_join": ["a:1", None], "encrypt": None}],
        "http_api_response_headers": {"A": None, "B": "b"},
    }
    config = loaded(tmp_path, {"name": "n1"}, later)
    assert (config.name, config.retry_join, config.http_response_headers) == ("n1", ("a:1",), {"B": "b"})


def test_misspelled_key_is_an_error_even_if_it_is_null(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="unknown key"):
        loaded(tmp_path, {"naem": None})


def test_scheduler_block_replaces_the_defaults_and_earlier_blocks(tmp_path: Path) -> None:
    block = "server.default_scheduler_config"
    first = nested(block, {"scheduler_algorithm": "spread", "preemption_config": {"batch_scheduler_enabled": True}})
    expected = SchedulerConfig("spread", preempt_for_system=False, preempt_for_batch=True)
    assert loaded(tmp_path, first).node_settings.first_scheduler == expected
    replaced = loaded(tmp_path, first, nested(block, {}))
    assert replaced.node_settings.first_scheduler == SchedulerConfig(preempt_for_system=False)
    assert loaded(tmp_path, nested(block, {"scheduler_algorithm": ""})).node_settings == replaced.node_settings
    with pytest.raises(ConfigError, match="invalid scheduler algorithm"):
        loaded(tmp_path, nested(block, {"scheduler_algorithm": "best"}))


@pytest.mark.parametrize(
    ("key", "value", "reason"),
    [
        ("enable_debug", True, "profiling"),
        ("advertise.serf", "127.0.0.1", "gossip"),
        ("autopilot.enable_redundancy_zones", True, "Enterprise"),
        ("ui.show_cli_hints", False, "can't be customized"),
        ("server.enable_event_broker", False, "always on"),
        ("server.default_scheduler_config.new_in_nomad", 1, "no scheduler"),
    ],
)
def test_ignored_setting_warns_with_reason(tmp_path: Path, key: str, value: object, reason: str) -> None:
    [warning] = loaded(tmp_path, nested(key, value)).warnings
    assert key in warning
    assert reason in warning


@pytest.mark.live
def test_initial_settings_apply_before_first_response(tmp_path: Path) -> None:
    config = {
        "data_dir": str(tmp_path / "data"),
        "ports": {"http": 0, "rpc": 0},
        "server": {
            "enabled": True,
            "bootstrap_expect": 1,
            "default_scheduler_config": {"scheduler_algorithm": "spread"},
        },
        "autopilot": {"min_quorum": 3},
        "ui": {"enabled": False},
    }
    (tmp_path / "agent.json").write_text(json.dumps(config))
    with running("agent", f"-config={tmp_path / 'agent.json'}") as agent:
        [address] = re.findall(r"HTTP: ([0-9.:]+)", agent.wait_for("Advertise Addrs"))[:1]
        assert b'"SchedulerAlgorithm":"spread"' in get(address, "/v1/operator/scheduler/configuration")[1]
        assert b'"MinQuorum":3' in get(address, "/v1/operator/autopilot/configuration")[1]
        assert get(address, "/ui/jobs") == (200, b"<html><p>Nomad UI is disabled</p></html>")


def test_empty_yaml_block_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text("server:\nname: n1\n")
    with pytest.raises(ConfigError, match="got null; in YAML, indent"):
        load([tmp_path], {}, dev=True)
