"""Color, wrapping, and tables on a terminal, and their absence in a pipe."""

import io
import sys
from pathlib import Path

import pytest

from raftsim.base.terminal_escaping import trusted_styles
from raftsim.cli.printing.cluster_output import shell_setup
from raftsim.cli.printing.error_output import show_error
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.cli.printing.word_wrap import clipped, wrap_line

LONG_ERROR = "the cluster wasn't found in the state directory. Run 'raftsim cluster start' to create it."


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def _narrow_and_plain(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "30")
    monkeypatch.setenv("NO_COLOR", "1")


def use_terminal(monkeypatch: pytest.MonkeyPatch) -> Terminal:
    terminal = Terminal()
    monkeypatch.setattr(sys, "stdout", terminal)
    monkeypatch.setattr(sys, "stderr", terminal)
    return terminal


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("one two three four five six", ["one two three four", "five six"]),
        ("  - one two three four five", ["  - one two three", "    four five"]),
        ("see /a/path/that-is/much/too/long now", ["see", "/a/path/that-is/much/too/long", "now"]),
        ("then try 'raftsim guide tls' first", ["then try", "'raftsim guide tls'", "first"]),
        ("    raftsim run leader-crash -seed=1", ["    raftsim run leader-crash -seed=1"]),
        ("the election took 15 ms", ["the election took", "15 ms"]),
        ("日本語の名前 日本語の名前", ["日本語の名前", "日本語の名前"]),
        ("\x1b[31mone two three four five\x1b[0m", ["\x1b[31mone two three four\x1b[0m", "\x1b[31mfive\x1b[0m"]),
    ],
)
def test_lines_wrap_between_words(line: str, expected: list[str]) -> None:
    assert wrap_line(trusted_styles(line), 20) == [*map(trusted_styles, expected)]


def test_clipping_ignores_style_codes_and_ends_the_style() -> None:
    assert clipped(trusted_styles("\x1b[31mabcdef\x1b[0m"), 3) == trusted_styles("\x1b[31mabc\x1b[0m")


def test_piped_output_keeps_its_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("NO_COLOR")
    assert wrapped(styled(LONG_ERROR, Style.BAD)) == LONG_ERROR
    assert suggestion("Replay", "raftsim run x") == "Replay: raftsim run x"
    assert fitted_table([("n1", Cell(LONG_ERROR, Style.BAD))], headings=[("A", "B")]) == f"A   B\nn1  {LONG_ERROR}"


def test_table_wraps_its_widest_column(monkeypatch: pytest.MonkeyPatch) -> None:
    use_terminal(monkeypatch)
    table = fitted_table([("n1", "a description that needs two lines")], headings=[("Name", "About")])
    assert table.split("\n") == ["Name  About", "n1    a description that needs", "      two lines"]


def test_oversized_table_falls_back_to_a_list(monkeypatch: pytest.MonkeyPatch) -> None:
    use_terminal(monkeypatch)
    rows, headings = [("n1", "127.0.0.1:4646", "127.0.0.1:4647")], [("Name", "HTTP", "RPC")]
    assert fitted_table(rows, headings=headings) == "n1\n  HTTP: 127.0.0.1:4646\n  RPC: 127.0.0.1:4647"
    assert fitted_table(rows, headings=headings, optional=("RPC", "HTTP")) == "Name  HTTP\nn1    127.0.0.1:4646"


def test_table_cells_escape_control_characters(monkeypatch: pytest.MonkeyPatch) -> None:
    use_terminal(monkeypatch)
    assert fitted_table([("\x1b[2J", Cell("\x07", Style.BAD))]) == "\\x1b[2J  \\x07"


def test_error_ends_with_its_command(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = use_terminal(monkeypatch)
    show_error(LONG_ERROR, ["cluster", "status"])
    assert terminal.getvalue().splitlines() == [
        "the cluster wasn't found in",
        "the state directory. Run this",
        "to create it:",
        "    raftsim cluster start",
    ]


def test_nomad_compatible_errors_are_unchanged(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = use_terminal(monkeypatch)
    show_error(LONG_ERROR, ["-no-color", "operator", "raft"])
    assert terminal.getvalue() == LONG_ERROR + "\n"


def test_progress_stays_on_one_line(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = use_terminal(monkeypatch)
    Progress().show("x" * 50, always=True)
    assert terminal.getvalue().count("x") == 29


def test_wrapped_text_escapes_control_characters(monkeypatch: pytest.MonkeyPatch) -> None:
    text = "\x1b]0;a\x07 \x1b[8m \r\x9b"
    assert wrapped(text) == text
    use_terminal(monkeypatch)
    monkeypatch.delenv("NO_COLOR")
    monkeypatch.setenv("TERM", "xterm")
    assert wrapped(text) == r"\x1b]0;a\x07 \x1b[8m \r\u009b"
    for style in Style:
        assert wrapped(styled("a", style)) == styled("a", style)


def test_shell_setup_exports_path_only_when_needed(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    script = tmp_path / "my venv" / "raftsim"
    script.parent.mkdir()
    script.touch(mode=0o755)
    monkeypatch.setattr(sys, "argv", [str(script)])
    monkeypatch.delenv("UV", raising=False)
    assert shell_setup({"A": "1"}, Terminal()) == [f"export PATH='{script.parent}':\"$PATH\"", "export A=1"]
    assert shell_setup({"A": "1"}, io.StringIO()) == ["export A=1"]
    monkeypatch.setenv("PATH", str(script.parent))
    assert shell_setup({"A": "1"}, Terminal()) == ["export A=1"]
