"""Messages and exit codes of `raftsim config`."""

import json
import re
from pathlib import Path

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config import load
from raftsim.agent.config_document import document
from raftsim.agent.config_schema import KEYS
from raftsim.agent.main import describe_startup_error
from raftsim.agent.startup_text import preamble, summary
from raftsim.cli.main import main
from raftsim.network.tls import TlsError

GOOD = "name: n1\ndata_dir: /data\nserver:\n  enabled: true\n  bootstrap_expect: 1\n"


@pytest.fixture
def good(tmp_path: Path) -> Path:
    file = tmp_path / "good.yaml"
    file.write_text(GOOD)
    return file


def test_valid_configuration(good: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["config", "validate", str(good)]) == 0
    assert capsys.readouterr() == ("Configuration is valid!\n", "")


def test_files_are_checked_together(good: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    other = tmp_path / "times.toml"
    other.write_text('[raftsim]\nheartbeat_interval = "2s"\n')
    assert main(["config", "validate", str(good), str(other)]) == 1
    output = capsys.readouterr().err
    assert output.startswith(f"{other}:2: raftsim.heartbeat_interval must be less than raftsim.election_timeout_min")
    assert output.endswith("\nConfiguration is invalid\n")


def test_all_errors_and_warnings_are_printed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    bad = tmp_path / "bad.hcl"
    bad.write_text('nmae = "n1"\nvault {\n}\nports {\n  http = "x"\n}\n')
    worse = tmp_path / "worse.json"
    worse.write_text("{")
    assert main(["config", "validate", str(bad), str(worse), str(tmp_path / "absent")]) == 1
    out, err = capsys.readouterr()
    assert out == ""
    assert err.splitlines() == [
        f"WARNING: {bad}:2: vault is not used by raftsim: there's no Vault integration",
        f'Error loading configuration from {bad}: {bad}:1: nmae: unknown key; did you mean "name"?',
        f'Error loading configuration from {bad}: {bad}:5: ports.http: must be an integer from 0 to 65535, got "x"',
        f'Error loading configuration from {worse}: {worse}:1: invalid JSON: "{{" is never closed',
        f"Error loading configuration from {tmp_path}/absent: {tmp_path}/absent: No such file or directory",
        "Configuration is invalid",
    ]


def test_validate_without_configuration_files(good: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["config", "validate"]) == 1
    assert capsys.readouterr().err == "Must specify at least one config file or directory\n"
    empty = tmp_path / "empty"
    empty.mkdir()
    assert main(["config", "validate", str(empty), str(good)]) == 0
    assert capsys.readouterr().err == f"No configuration loaded from {empty}\n"


def test_incomplete_configuration_is_invalid(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "part.json"
    file.write_text('{"name": "n1"}')
    assert main(["config", "validate", str(file)]) == 1
    assert capsys.readouterr().err.startswith("Must specify either server or dev mode")


def test_every_setting_is_shown_with_its_origin(good: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["config", "show", "-origin", f"-config={good}", "-log-level=debug"]) == 0
    lines = [line.split() for line in capsys.readouterr().out.splitlines()]
    assert ["name", "=", '"n1"', "#", f"{good}:1"] in lines
    assert ["log_level", "=", '"debug"', "#", "command", "line"] in lines
    assert ["ports.http", "=", "4646", "#", "default"] in lines
    shown = {line[0] for line in lines}
    assert shown >= {key for key, entry in KEYS.items() if entry.default is not None}
    assert main(["config", "show", f"-config={good}"]) == 0
    assert "#" not in capsys.readouterr().out


def test_settings_as_json(good: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["config", "show", "-json", f"-config={good}"]) == 0
    assert json.loads(capsys.readouterr().out)["server.bootstrap_expect"] == 1
    assert main(["config", "show", "-json", "-origin", f"-config={good}"]) == 0
    assert json.loads(capsys.readouterr().out)["name"] == {"value": "n1", "origin": f"{good}:1"}


SECRETS = {"server.encrypt": "fk2Zh1cQ4kPvJtq0VQm8PQ==", "raftsim.owner": "5ec2e7" * 10 + "5ec2"}


def test_secrets_are_never_shown(good: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert SECRETS.keys() == {key for key, entry in KEYS.items() if entry.secret}
    file = tmp_path / "secret.json"
    for key, secret in SECRETS.items():
        block, name = key.split(".")
        file.write_text(json.dumps({"data_dir": "/data", block: {name: secret}}))
        for options in ([], ["-origin"], ["-json"], ["-json", "-origin"]):
            assert main(["config", "show", "-server", f"-config={file}", *options]) == 0
            shown = capsys.readouterr().out
            assert key in shown
            assert "<redacted>" in shown
            assert secret not in shown
        assert main(["config", "validate", str(file), str(good)]) == 0
        config = load([file], {"server.enabled": True}, dev=False)
        texts = [preamble(config), summary(config, "id"), json.dumps(document(config)), repr(config)]
        assert not any(secret in text for text in [*texts, *capsys.readouterr()])


@pytest.mark.parametrize(
    "text",
    [
        "server {\n encrypt = topsecret\n}",
        'server {\n encrypt = "topsecret"\n}',
        'raftsim {\n owner = "topsecret"\n}',
        'server {\n retry_join = "provider=aws secret_access_key=topsecret"\n}',
        'server {\n retry_join = ["provider=aws secret_access_key=topsecret"]\n}',
    ],
)
def test_errors_do_not_leak_secrets(text: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "wrong.hcl"
    file.write_text(text)
    assert main(["config", "validate", str(file)]) == 1
    error = capsys.readouterr().err
    assert f"{file}:2: " in error
    assert "topsecret" not in error


def test_invalid_configuration_is_not_shown(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["config", "show", "-dev", "-raft-protocol=7"]) == 1
    output = capsys.readouterr()
    assert output.out == ""
    assert "command line: server.raft_protocol" in output.err
    assert "got 7" in output.err


SERVER = 'data_dir = "data"\nname = "n1"\nserver {\n  enabled = true\n  bootstrap_expect = %d\n}\n'


@pytest.mark.parametrize("address", ["0.0.0.0", "0.0.0.0:4647", "::", "[::]:4647"])
@pytest.mark.parametrize("key", ["rpc", "http"])
def test_unusable_advertise_address(tmp_path: Path, capsys: pytest.CaptureFixture[str], key: str, address: str) -> None:
    file = tmp_path / "any.hcl"
    for expect in (3, 1):  # a single-server cluster may never need peers
        file.write_text(f'advertise {{\n  {key} = "{address}"\n}}\n' + SERVER % expect)
        assert main(["config", "validate", str(file)]) == (expect != 1)
        assert f"{file}:2: advertise.{key}: other hosts can't connect to {address}" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("more", "code", "warning"),
    [
        ('region = "golbal"', 0, 'region: golbal: did you mean "global"?'),
        ('region = "global-2"', 0, ""),
        ('region = "eu"', 0, ""),
        (
            'raftsim {\n  servers = [{name = "n1", address = "10.0.0.1:4657"}]\n}',
            0,
            "lists this server as 10.0.0.1:4657, but ports.rpc is 4647",
        ),
        ('raftsim {\n  servers = [{name = "n1", address = "10.0.0.1:4647"}]\n}', 0, ""),
        ('raftsim {\n  servers = [{name = "n2", address = "10.0.0.1:4647"}]\n}', 1, "isn't in the list"),
    ],
)
def test_validate_reports_settings_that_prevent_joining(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], more: str, code: int, warning: str
) -> None:
    file = tmp_path / "n1.hcl"
    file.write_text(SERVER % 3 + more)
    assert main(["config", "validate", str(file)]) == code
    output = capsys.readouterr().err
    assert warning in output
    assert bool(output) == bool(warning)


def test_empty_option_is_ignored(good: Path, capsys: pytest.CaptureFixture[str]) -> None:
    good.write_text(GOOD + "  retry_join: ['10.0.0.1', '']\nregion: eu\n")
    assert main(["config", "show", f"-config={good}"]) == 0
    shown = capsys.readouterr().out
    empty = "config region dc node bind data-dir log-level retry-join retry-interval encrypt cluster-id machine"
    assert main(["config", "show", f"-config={good}", *(f"-{name}=" for name in empty.split())]) == 0
    assert capsys.readouterr().out == shown


@pytest.mark.parametrize(
    "line",
    [
        """bind_addr: '{{ GetInterfaceIP "none0" }}'""",
        """advertise: {rpc: '{{ GetInterfaceIP "none0" }}:5647'}""",
        """addresses: {http: '127.0.0.1 {{ GetAllInterfaces | include "name" "none0" | attr "address" }}'}""",
    ],
)
def test_missing_interface_fails_only_at_agent_startup(
    good: Path, line: str, capsys: pytest.CaptureFixture[str]
) -> None:
    good.write_text(f"{GOOD}{line}\nraftsim: {{servers: [address: '10.9.9.9:4647']}}\n")
    assert main(["config", "validate", str(good)]) == 0
    assert capsys.readouterr().err.endswith("(may be valid on another host)\n")
    assert main(["config", "show", f"-config={good}"]) == 0
    with pytest.raises(ConfigError, match=r"good\.yaml:6: .*Get"):
        load([good], {}, dev=False)
    assert load([good], dict.fromkeys(["bind_addr", "advertise.rpc", "addresses.http"], "127.0.0.1"), dev=False)


@pytest.mark.parametrize(
    ("value", "problem"),
    [
        ('{{ GetInterfaceIP "none0" }}:port', "invalid address"),
        ('{{ GetInterfaceIP "none0" }}{{ GetNothing }}', "unsupported template"),
        ('{{ GetAllInterfaces | include "name" "none0" | include "network" "ten" | attr "address" }}', "'ten'"),
    ],
)
def test_error_is_reported_despite_a_missing_interface(
    good: Path, value: str, problem: str, capsys: pytest.CaptureFixture[str]
) -> None:
    good.write_text(f"{GOOD}advertise: {{rpc: '{value}'}}\n")
    assert main(["config", "validate", str(good)]) == 1
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(
    ("entry", "output"),
    [
        ("exec=/bin/discover -key=hidden", "exec= isn't supported"),
        ("secret_access_key=hidden provider=aws tag_key=a", "cloud auto-join isn't supported"),
    ],
)
def test_unsupported_discovery_methods_are_rejected(
    good: Path, entry: str, output: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["config", "show", f"-config={good}", f"-retry-join={entry}"]) == 1
    error = capsys.readouterr().err
    assert output in error
    assert "hidden" not in error


FORGED = "x\nFORGED\r\nFORGED\u2028FORGED\x85FORGED"
MINIMAL = {"data_dir": "/data", "server": {"enabled": True}}


def assert_no_forged_line(text: str) -> None:
    assert not re.search(r"[\r\n\u2028\x85]FORGED", text), text


@pytest.mark.parametrize(
    "settings",
    [
        {FORGED: 1},
        {"ports": {FORGED: 1}},
        {"client": {FORGED: 1}},
        {"client": {FORGED: 1}, "ports": 1},
        {"limits": {FORGED: 1}, "server": {"enabled": False}},
        {"http_api_response_headers": {FORGED: "a"}},
        {"raftsim": {"heartbeat_interval": "2s"}},
        {"bind_addr": f"{{{{ {FORGED} }}}}"},
        {"bind_addr": f"{{{{ GetInterfaceIP {json.dumps(FORGED)} }}}}"},
        {"advertise": {"serf": "a:1"}},
    ],
)
def test_keys_and_filenames_stay_on_one_line(settings, tmp_path, capsys):
    file = tmp_path / f"{FORGED}.json"
    file.write_text(json.dumps(MINIMAL | settings))
    main(["config", "validate", str(file)])
    main(["config", "show", "-origin", f"-config={file}"])
    output = "".join(capsys.readouterr())
    assert r"x\nFORGED" in output
    assert_no_forged_line(output)


@pytest.mark.parametrize("text", [None, "", "{", '"a\\nFORGED": [', '"a\\nFORGED": 1\n"a\\nFORGED": 2'])
def test_unusable_file_is_reported_on_one_line(text, tmp_path, capsys):
    file = tmp_path / f"{FORGED}.yaml"
    if text is not None:
        file.write_text(text)
    assert main(["config", "validate", str(file)]) == 1
    assert_no_forged_line(capsys.readouterr().err)


def test_every_value_stays_on_one_line(good, tmp_path, capsys):
    file = tmp_path / "value.json"
    for key in KEYS:
        for value in FORGED, [FORGED], [{"address": FORGED}]:
            file.write_text(json.dumps({key: value}))
            main(["config", "validate", str(good), str(file)])
            assert_no_forged_line(capsys.readouterr().err)


@pytest.mark.parametrize(
    "error", [ConfigError(FORGED), TlsError(f"open {FORGED}"), FileNotFoundError(2, "Not found", FORGED)]
)
def test_startup_error_stays_on_one_line(error):
    assert_no_forged_line(describe_startup_error(error))


def test_agent_banner_keeps_text_on_one_line(tmp_path):
    file = tmp_path / f"{FORGED}.json"
    file.write_text(json.dumps(MINIMAL | {"data_dir": f"/{FORGED}", "client": {FORGED: 1}}))
    config = load([file], {}, dev=False)
    assert config.warnings
    assert_no_forged_line(preamble(config) + summary(config, "id"))
