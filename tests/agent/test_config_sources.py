"""Tests for configuration sources: precedence, value locations, and unknown keys."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from raftsim.agent import ConfigError, address_templates
from raftsim.agent.config import load
from raftsim.agent.config_sources import check_layer, read_all, read_layers, resolve
from tests.agent.test_config import SERVER, load_one, write


def test_unused_keys_produce_warnings_with_file_and_key(tmp_path: Path) -> None:
    document = SERVER | {
        "telemetry": {"prometheus_metrics": True, "statsd_address": "x"},
        "vault": {"enabled": False},
        "server": {"enabled": True, "rejoin_after_leave": True},
        "client": {"enabled": True, "options": {}},
    }
    warnings = load_one(tmp_path, document).warnings
    file = tmp_path / "a.json"
    *unused, client_warning = warnings
    keys = ("server.rejoin_after_leave", "telemetry.statsd_address", "vault", "client.options")
    for warning, key in zip(unused, keys, strict=True):
        assert warning.startswith(f"{file}:1: {key} is not used")
    assert client_warning.startswith("client.enabled: ")


def test_later_files_override_earlier_ones_and_flags_override_all(tmp_path: Path) -> None:
    directory = tmp_path / "conf"
    directory.mkdir()
    write(directory / "2.json", {"name": "second", "region": "second", "datacenter": "second"})
    write(directory / "1.json", SERVER | {"name": "first", "ports": {"http": 1, "rpc": 2}})
    (directory / "notes.txt").write_text("not read")
    last = write(tmp_path / "last.json", {"datacenter": "last", "ports": {"rpc": 3}})
    config = load([directory, last], {"region": "flag"}, dev=False)
    assert (config.name, config.region, config.datacenter) == ("second", "flag", "last")
    assert (config.http_bind[1], config.rpc_bind[1]) == (1, 3)
    assert config.sources == (str(directory / "1.json"), str(directory / "2.json"), str(last))


def test_invalid_flag_is_attributed_to_the_command_line() -> None:
    with pytest.raises(ConfigError, match=r"^command line: server\.raft_protocol: .*got 4$"):
        load([], {"server.raft_protocol": 4}, dev=True)


def test_unreadable_files(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"absent\.json: No such file or directory$"):
        load([tmp_path / "absent.json"], {}, dev=True)
    with pytest.raises(ConfigError, match="1 MiB"):
        load([write(tmp_path / "big.json", " " * (1 << 20) + "{}")], {}, dev=True)


JOINED = (("1", ["a", "b"]), ("2", ["b", "c"]))


def test_maps_are_merged_and_keep_both_locations(tmp_path: Path) -> None:
    first = write(tmp_path / "1.json", SERVER | {"http_api_response_headers": {"A": "1", "B": "1"}})
    second = write(tmp_path / "2.json", {"http_api_response_headers": {"B": "2"}})
    assert load([first, second], {}, dev=False).http_response_headers == {"A": "1", "B": "2"}
    resolved = resolve(read_all([first, second], {})).values["http_api_response_headers"]
    assert resolved.place == f"{first}:1, {second}:1"


def test_address_lists_accumulate_in_the_older_syntax(tmp_path: Path) -> None:
    """This matches Nomad, where only the lists in a server_join block replace each other."""
    older = [write(tmp_path / f"{name}.json", SERVER | {"server": {"retry_join": names}}) for name, names in JOINED]
    enabled = write(tmp_path / "enabled.json", SERVER)
    assert load([enabled, *older], {}, dev=False).retry_join == ("a:4647", "b:4647", "c:4647")
    newer = [
        write(tmp_path / f"{name}.json", {"server": {"enabled": True, "server_join": {"retry_join": names}}})
        for name, names in JOINED
    ]
    assert load([enabled, *newer], {}, dev=False).retry_join == ("b:4647", "c:4647")
    many = [write(tmp_path / f"{n}.json", {"server": {"retry_join": [f"s{n}-{i}" for i in range(13)]}}) for n in "12"]
    with pytest.raises(ConfigError, match="at most 25 addresses"):
        load([enabled, *many], {}, dev=False)


def test_every_value_records_its_location(tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    file.write_text("region: eu\nraftsim:\n  election_timeout_min: 2s\n")
    resolved = resolve(read_all([file], {"log_level": "debug"})).values
    assert {key: resolved[key].place for key in ("region", "log_level", "datacenter")} == {
        "region": f"{file}:1",
        "log_level": "command line",
        "datacenter": "default",
    }
    assert resolved["raftsim.election_timeout_max"].place == "twice raftsim.election_timeout_min"
    assert (resolved["log_level"].written, resolved["log_level"].value) == ("debug", "DEBUG")


def test_all_errors_in_a_file_are_reported(tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    file.write_text("nmae: x\nports:\n  http: y\nlog_level: INFO\n")
    (layer,) = read_layers(file)
    assert [problem.partition(" ")[0] for problem in layer.problems] == [f"{file}:1:", f"{file}:3:"]
    assert {key: resolved.value for key, resolved in layer.values.items()} == {"log_level": "INFO"}


def test_nomad_mode_defaults_to_protocol_3_unless_a_file_overrides_it(tmp_path: Path) -> None:
    default = resolve(read_all([], {}, nomad=True)).values["server.raft_protocol"]
    assert (default.value, default.written) == (3, 3)
    files = [write(tmp_path / "1.json", {"server": {"raft_protocol": 2}}), write(tmp_path / "2.json", {})]
    config = load(files, {}, dev=True, nomad=True)
    assert (config.raft_protocol, config.sources) == (2, tuple(map(str, files)))


def test_unknown_keys_are_warnings_only_in_nomad_mode(tmp_path: Path) -> None:
    file = write(tmp_path / "a.json", {"first": 1, "second": 2})
    assert len(load([file], {}, dev=True, nomad=True).warnings) == 2
    with pytest.raises(ConfigError, match="first: unknown key"):
        resolve(read_all([file], {}))


def test_empty_flags_are_ignored(tmp_path: Path) -> None:
    file = write(tmp_path / "a.json", {"region": "eu", "server": {"retry_join": ["a:1"]}})
    config = load([file], {"region": "", "server.server_join.retry_join": ("",)}, dev=True)
    assert (config.region, config.retry_join) == ("eu", ("a:1",))


def test_list_flag_replaces_the_list_in_a_file(tmp_path: Path) -> None:
    file = write(tmp_path / "a.json", {"server": {"retry_join": ["a:1"]}})
    assert load([file], {"server.server_join.retry_join": ("b:1",)}, dev=True).retry_join == ("b:1",)


@pytest.mark.parametrize(("key", "value"), [("server.encrypt", "a" * 32), ("raftsim.owner", "a" * 64)])
def test_secrets_are_redacted(key: str, value: str) -> None:
    assert resolve(read_all([], {key: value})).values[key].written == "<redacted>"


def test_derived_election_timeout_is_shown_as_a_duration() -> None:
    derived = resolve(read_all([], {"raftsim.election_timeout_min": "3s"})).values["raftsim.election_timeout_max"]
    assert (derived.value, derived.written) == (6, "6000ms")


def test_ineffective_key_does_not_warn_at_its_default() -> None:
    assert load([], {"enable_debug": False}, dev=True).warnings == ()


def test_template_without_a_matching_address_validates_but_does_not_load(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(address_templates, "_evaluate", Mock(side_effect=address_templates.AddressNotFound("no eth9")))
    flags = {"bind_addr": '{{ GetInterfaceIP "eth9" }}'}
    assert "no eth9" in resolve(read_all([], flags)).values["bind_addr"].address_error
    with pytest.raises(ConfigError, match="bind_addr: no eth9"):
        load([], flags, dev=True)


def test_syntax_error_includes_the_line(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=r"a\.hcl:2: invalid HCL"):
        load([write(tmp_path / "a.hcl", "a = 1\nb = = 2\n")], {}, dev=True)


@pytest.mark.parametrize(
    ("key", "suggestion"),
    [
        ("ports.htp", "ports.http"),
        ("addresses.htp", "addresses.http"),
        ("advertise.htp", "advertise.http"),
        ("bootstrap_expct", "server.bootstrap_expect"),
        ("raftsim.max_trailing_logs", "autopilot.max_trailing_logs"),
        ("server.max_trailing_logs", "autopilot.max_trailing_logs"),
        ("ports.nmae", ""),
        ("xyzzy", ""),
    ],
)
def test_unknown_key_suggestions(key: str, suggestion: str) -> None:
    (problem,) = check_layer("test", {key: 1}).problems
    assert problem.partition("did you mean ")[2].strip('"?') == suggestion


def test_misspelled_key_in_a_partly_supported_block_warns_with_a_suggestion() -> None:
    (warning,) = check_layer("test", {"acl": {"enabeld": True}}).warnings
    assert '"acl.enabled"' in warning


def test_other_blocks_do_not_set_the_scheduler_configuration() -> None:
    assert check_layer("test", {"acl": {}, "server": {}, "tls": {}}).values == {}


@pytest.mark.parametrize(
    ("document", "suggestion"),
    [
        ({"server_join": {"retry_join": ["a"]}}, "server.server_join"),
        ({"retry_join": ["a"]}, "retry_join"),
        ({"server": {"preemption_config": {}}}, "server.default_scheduler_config.preemption_config"),
        ({"limits": {"bootstrap_expect": 3}}, "server.bootstrap_expect"),
    ],
)
def test_misplaced_key_that_nomad_tolerates_is_ignored_with_a_warning(document, suggestion) -> None:
    layer = check_layer("test", document)
    assert (layer.problems, layer.values) == ([], {})
    (warning,) = layer.warnings
    assert warning.endswith(f'{suggestion}"?')
