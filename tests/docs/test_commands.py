"""The command reference agrees with the commands' help, exit codes and environment variables."""

import re
from pathlib import Path

import pytest

import raftsim
from raftsim.cli import main
from raftsim.local_cluster.state_dir import state_dir
from tests.docs.commands import PAGE, text
from tests.docs.tables import table


def test_reference_matches_help() -> None:
    assert PAGE.read_text() == text(), "run python -m tests.docs.commands to regenerate the page"


def test_exit_codes_match_cli(capsys: pytest.CaptureFixture[str]) -> None:
    documented = {int(code) for code in table(PAGE, "Exit codes").column("Description")}
    assert documented == {int(code) for code in re.findall(r"(\d+) [a-zC]", main.__doc__ or "")}
    assert main.main(["version"]) == 0
    assert main.main(["version", "-x"]) == 1
    assert main.main(["versoin"]) == 127
    capsys.readouterr()


def test_every_environment_variable_is_documented(monkeypatch: pytest.MonkeyPatch) -> None:
    sources = Path(raftsim.__path__[0]).rglob("*.py")
    read = {
        name
        for source in sources
        for name in re.findall(
            r'"((?:NOMAD|RAFTSIM)_[A-Z_]+|[A-Z]+_PROXY|NO_COLOR|COLUMNS|PAGER|LESS|XDG_STATE_HOME)"', source.read_text()
        )
    }
    assert set(table(PAGE, "Environment variables").column("Description")) == read
    monkeypatch.delenv("RAFTSIM_HOME", raising=False)
    monkeypatch.setenv("HOME", "/home/you")
    assert str(state_dir()) == "/home/you/.local/state/raftsim"
