"""Usage errors, and the layout and examples of every command's help."""

import re

import pytest

from raftsim.cli import command_tree
from raftsim.cli.main import main
from tests.cli.golden import helps
from tests.cli.terminal import run


@pytest.mark.parametrize("args", [["operator"], ["operator", "raft"], ["var"]])
def test_group_without_a_subcommand_prints_help_and_fails(args: list[str]) -> None:
    code, out, err = run(*args)
    assert (code, out) == (1, "")
    assert err == run(*args, "-help").out
    assert err.startswith(" ".join(["Usage: raftsim", *args]))


def test_help_fits_one_screen_and_points_to_the_full_list() -> None:
    code, out, err = run()
    assert (code, out) == (1, "")
    assert err == run("-help").out
    assert len(err.splitlines()) < 24
    assert len(re.findall(r"^ {4}[a-z]+ ", err, re.MULTILINE)) == 10
    assert "raftsim help -all\n" in err


@pytest.mark.parametrize("args", [["help", "-all"], ["-help", "--all"]])
def test_full_help_lists_every_command(args: list[str]) -> None:
    code, out, _ = run(*args)
    assert code == 0
    described = re.findall(r"^ {4}([a-z-]+) ", out, re.MULTILINE)
    named = out.splitlines()[-1].partition(": ")[2].split(", ")
    assert named == ["experiment", "fidelity", "mutants", "status", "system"]
    assert described == [name for name in command_tree.raftsim.lazy if name not in named]
    assert max(map(len, out.splitlines())) <= 80


def test_help_works_inside_a_group() -> None:
    assert run("cluster", "help") == run("cluster", "-help")
    assert run("cluster", "help", "start") == run("cluster", "start", "-help")


@pytest.mark.parametrize("path", [[], ["sweep"], ["operator", "raft"]])
def test_help_with_a_command(path: list[str]) -> None:
    assert run("help", *path) == run(*path, "-help")
    assert run("help", *path).code == 0


@pytest.mark.parametrize("flag", ["-h", "-help", "--help"])
def test_help_exits_with_0(flag: str) -> None:
    code, out, err = run("operator", "raft", "list-peers", flag)
    assert (code, err) == (0, "")
    assert out.startswith("Usage: raftsim operator raft list-peers [options]\n")


@pytest.mark.parametrize(
    ("args", "code", "first", "path"),
    [
        (["versoin"], 127, 'Unknown command "versoin".\nDid you mean this?\n    raftsim version', "raftsim"),
        (["operator", "xyz"], 127, 'Unknown command "xyz".', "raftsim operator"),
        (["agent-info", "x"], 1, "This command takes no arguments", "raftsim agent-info"),
        (["version", "-x"], 1, "flag provided but not defined: -x", "raftsim version"),
        (["-x"], 1, "flag provided but not defined: -x", "raftsim"),
        (["var", "get"], 1, "This command takes one argument: <path>", "raftsim var get"),
    ],
)
def test_usage_error_points_to_the_help(args: list[str], code: int, first: str, path: str) -> None:
    assert run(*args) == (code, "", f"{first}\nFor additional help try '{path} -help'\n")


def test_usage_exit_code_is_per_command(monkeypatch: pytest.MonkeyPatch) -> None:
    probe = command_tree.raftsim.get_command(None, "version")  # type: ignore[arg-type]
    monkeypatch.setattr(probe, "usage_code", 2)
    assert main(["version", "-x"]) == 2


HELPS = helps()


@pytest.mark.parametrize("path", HELPS)
def test_every_command_prints_well_formed_help(path: str, capsys: pytest.CaptureFixture[str]) -> None:
    """tests/docs/test_commands.py compares the help with the manual."""
    assert main([*path.split()[1:], "-help"]) == 0
    text = capsys.readouterr().out
    assert text == HELPS[path]
    assert text.startswith(f"Usage: {path}")
    assert [line for line in text.split("\n") if len(line) > 80 or line != line.rstrip()] == []
    assert "\n\n\n" not in text
    if path != "raftsim" and not path.startswith("raftsim cluster"):
        assert "\n\nExamples:\n\n" in text


def test_examples_use_existing_commands() -> None:
    lines = [line for text in HELPS.values() for line in text.split("\n") if line.startswith("      $ ")]
    assert len(lines) > len(HELPS) / 2
    for line in lines:
        found = re.search(r"raftsim( [a-z-]+)+", line)
        assert found, line
        words = found[0].split()
        assert any(" ".join(words[:count]) in HELPS for count in range(2, len(words) + 1)), line
