"""Formats the code blocks in the manual. Code is never wrapped or framed, so that it can be copied."""

from collections.abc import Iterator
from typing import Final

from rich.style import Style as RichStyle
from rich.syntax import ANSISyntaxTheme, Syntax

from raftsim.base.terminal_escaping import trusted_styles
from raftsim.cli.printing.results import INDENT, command_line
from raftsim.cli.printing.rich_console import rich_console
from raftsim.cli.printing.terminal import Style, styled, uses_color
from raftsim.cli.printing.word_wrap import wrap_line

_PROMPT: Final = "$ "
_CONTINUATION_PROMPT: Final = "> "
_SHELLS: Final = ("sh", "shell", "powershell")
_TOKEN_STYLES: Final = {
    ("Comment",): Style.DIM,
    ("Keyword",): Style.CANDIDATE,
    ("Literal", "String"): Style.GOOD,
    ("Name", "Tag"): Style.COMMAND,
}


def code_lines(lines: list[str], language: str, width: int) -> list[str]:
    """Return the lines to show for a fenced block."""
    if language == "console":
        return list(_session_lines(lines, width))
    if language in _SHELLS:
        return [command_line(line) if line else "" for line in lines]
    if language in ("", "text"):
        return [part for line in lines for part in output_lines(line, width)]
    code = _highlighted(lines, language) if uses_color() else lines
    if language == "python":  # Indented Python can't be pasted into a file, so rules set it apart instead.
        rule = styled("-" * width, Style.DIM)
        return [rule, *code, rule]
    return [INDENT + line if line else "" for line in code]


def output_lines(line: str, width: int) -> list[str]:
    """Indent and wrap a line that isn't code. If the line has columns, the text continues in the last one."""
    if not line:
        return [""]
    text = INDENT + line
    last_column = text.rstrip().rfind("  ") + 2
    has_room = len(INDENT) < last_column <= width // 2
    return wrap_line(text, width, " " * last_column if has_room else INDENT * 2)


def _session_lines(lines: list[str], width: int) -> Iterator[str]:
    is_command = False
    for line in lines:
        if line.startswith(_PROMPT):
            is_command = True
            yield command_line(line.removeprefix(_PROMPT), INDENT + styled(_PROMPT, Style.DIM))
        elif is_command and line.startswith(_CONTINUATION_PROMPT):  # A copied prompt would redirect the output.
            yield command_line(line.removeprefix(_CONTINUATION_PROMPT), INDENT + " " * len(_PROMPT))
        else:
            is_command = False
            yield from output_lines(line, width)


def _highlighted(lines: list[str], language: str) -> list[str]:
    theme = ANSISyntaxTheme({token: RichStyle.parse(style) for token, style in _TOKEN_STYLES.items()})
    code = "\n".join(lines)
    console = rich_console()
    with console.capture() as capture:
        console.print(Syntax(code, language, theme=theme).highlight(code), soft_wrap=True, end="")
    return trusted_styles(capture.get()).splitlines()
