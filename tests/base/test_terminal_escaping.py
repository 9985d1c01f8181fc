"""Control characters never reach the terminal, whichever code prints them."""

import json
import sys
from pathlib import Path

import pytest

from raftsim.agent.process_output import ProcessOutput
from raftsim.base.terminal_escaping import escaping_output, for_terminal, trusted_styles


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("\x1b]0;title\x07", r"\x1b]0;title\x07"),
        ("\x1b[31mred\x1b[0m", r"\x1b[31mred\x1b[0m"),
        ("FAIL\rPASS\b", r"FAIL\rPASS\x08"),
        ("\x9b2J\u202e", r"\u009b2J\u202e"),
        ("é\t日本\u00a0\r\n\n", "é\t日本\u00a0\r\n\n"),
    ],
)
def test_only_control_characters_are_escaped(text: str, shown: str) -> None:
    assert for_terminal(text) == shown


def test_json_keeps_its_values() -> None:
    value = "".join(f"{chr(code)}\\{chr(code)}" for code in range(0x2100))
    assert json.loads(for_terminal(json.dumps(value, ensure_ascii=False))) == value


def test_nested_commands_keep_their_styles_and_restore_the_streams(capsys: pytest.CaptureFixture[str]) -> None:
    streams = sys.stdout, sys.stderr
    with escaping_output(), escaping_output():
        sys.stdout.write(trusted_styles("\x1b[1m") + "\x1b[1m")
        sys.stderr.writelines(["\x1b", "[2J"])
    assert capsys.readouterr() == ("\x1b[1m\\x1b[1m", r"\x1b[2J")
    assert (sys.stdout, sys.stderr) == streams


def test_agent_output_is_escaped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with (tmp_path / "out").open("w") as file, monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", file)
        with ProcessOutput() as output:
            output.stdout.write("\x1b[2J\n")
    assert (tmp_path / "out").read_text() == "\\x1b[2J\n"
