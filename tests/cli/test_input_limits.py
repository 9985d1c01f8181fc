"""Input past a limit is a user error that states the limit."""

import gzip
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from raftsim.agent import config_sources
from raftsim.agent.formats import yaml
from raftsim.base.input import expansion
from raftsim.cli.main import main
from raftsim.scenario.language import problems
from tests.cli.terminal import run

Capture = pytest.CaptureFixture[str]
SCENARIO = "name: a\nsteps: [{run: 1s}]\n"
HUGE_NUMBER = "0x" + "f" * 5000
LOG_LINE = '2024-03-01T11:02:15.3Z [ERROR] nomad: failed to start Raft: error="permission denied"'
FILES = {
    "dotted.toml": ("config validate {}", "a." * 1000 + "a = 1", "nested more than 20 levels deep"),
    "number.toml": ("config validate {}", "a = " + "9" * 5000, "invalid TOML"),
    "inline.toml": ("config validate {}", f'server = {{"{"a." * 600}" = 1}}', "longer than 1,024 characters"),
    "dotted.hcl": ("config validate {}", "a." * 1000 + "a = 1", "longer than 1,024 characters"),
    "number.hcl": ("config validate {}", f"server = {HUGE_NUMBER}", "a number that's too long"),
    "decimal.hcl": ("config validate {}", "a = " + "9" * 5000, "the number is too long"),
    "address.hcl": ("config validate {}", f'bind_addr = "{"{" * 5000}"', "longer than 4,096 characters"),
    "spec.json": ("var put -address=unix:///unused @{}", "[" * 5000, "nested more than 200 levels deep"),
    "set.yaml": ("run {} -set=" + "a." * 2000 + "a=1", SCENARIO, "nested more than 16 levels deep"),
    "twice.yaml": ("run {} -set=a.a.a=" + "[" * 15 + "]" * 15 + " -set=b=1", SCENARIO, "nested more than 16"),
    "number.yaml": ("run {} -set=name=" + HUGE_NUMBER, SCENARIO, "expected a number"),
    "vary.yaml": (
        "check {}",
        f"name: a\nvary: {{a: {{choose: [{'x' * 20_000}]}}}}\nsteps: [{'{say: $a}, ' * 200}]",
        "more than 4,000,000 characters",
    ),
    "trace.jsonl": ("replay {}", '{"schema": ' + "[" * 300 + "]" * 300 + "}\n", "nested more than 200 levels deep"),
}


@pytest.mark.parametrize("name", FILES)
def test_error_states_the_limit(name: str, folder: Path, capsys: Capture) -> None:
    command, content, message = FILES[name]
    (folder / name).write_text(content)
    assert main(command.format(name).split()) in (1, 2)
    assert message in "".join(capsys.readouterr())


def test_size_limit_applies_to_a_pipe() -> None:
    result = run("check", "/dev/stdin", stdin=SCENARIO + "#" * 300_000)
    assert result.code == 2
    assert "larger than 256 KiB" in result.out + result.err


def test_closed_stdin_is_a_user_error(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    monkeypatch.setattr(sys, "stdin", None)
    assert main(["var", "put", "-address=unix:///unused", "-"]) == 1
    assert "standard input is closed" in capsys.readouterr().err


def test_yaml_values_are_limited(folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    monkeypatch.setattr(yaml, "MAX_VALUES", 5)
    (folder / "a.yaml").write_text("a: [1, 2, 3]")
    assert main(["config", "validate", "a.yaml"]) == 1
    assert "more than 5 keys and values" in capsys.readouterr().err


@pytest.mark.parametrize(("command", "head"), [("config validate", ""), ("check", SCENARIO)])
def test_further_errors_are_counted_without_suggestions(
    command: str, head: str, folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    suggest = Mock(return_value="")
    monkeypatch.setattr(config_sources, "_suggest_key", suggest)
    monkeypatch.setattr(problems, "intended", suggest)
    (folder / "a.yaml").write_text(head + "".join(f"key{number}: 1\n" for number in range(130)))
    assert main([*command.split(), "a.yaml"]) in (1, 2)
    output = "".join(capsys.readouterr())
    assert output.count("unknown key") == suggest.call_count == 100
    assert "30 more errors not shown" in output
    assert command != "check" or "130 errors" in output


def test_further_warnings_are_counted() -> None:
    layer = config_sources.check_layer("a", {f"key{number}": 1 for number in range(101)}, lenient=True)
    assert config_sources.resolve([layer]).warnings[100:] == ("1 more warning not shown (the limit is 100)",)


@pytest.mark.parametrize(
    ("allowance", "log"),
    [
        pytest.param("FREE_RECORDS", LOG_LINE + "\n" * 300_000, id="blank lines"),
        pytest.param("FREE_RECORDS", '[{"msg": "a"}' + ",{}" * 5000 + "]", id="empty objects"),
        pytest.param("FREE_PARSED", "error\n" * 200, id="errors"),
    ],
)
def test_short_records_count_toward_expansion(
    allowance: str, log: str, folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    monkeypatch.setattr(expansion, allowance, 0)
    for data, is_limited in ((gzip.compress(log.encode()), True), (log.encode(), False)):
        (folder / "a.log").write_bytes(data)
        assert main(["explain", "a.log"]) in (0, 2)
        assert ("per compressed byte, so the rest was skipped" in "".join(capsys.readouterr())) == is_limited


def test_blank_lines_after_a_trace_are_limited(crash: str, folder: Path, capsys: Capture) -> None:
    (folder / "a.jsonl.gz").write_bytes(Path(crash).read_bytes() + gzip.compress(b"\n" * 1001))
    assert main(["judge", "a.jsonl.gz"]) == 2
    assert "more than 1,000 blank lines" in capsys.readouterr().err
