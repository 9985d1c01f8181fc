"""Parse the fenced blocks of a manual page.

The opening fence determines how the test runner treats a block:

    ```console                 commands after `$ `, each followed by its expected output
    ```console varies          the same, but times, ports, IDs, server names, and roles may differ (see compare.py)
    ```console terminal=1      a program that keeps running in a separate terminal. Later blocks for that terminal show
                               more of its output, and a line containing `^C` interrupts it. An `eval` command sets
                               variables for the terminal's later programs
    ```yaml file=my.yaml       the contents of a file that later commands use

The runner ignores all other blocks. In output, `…` matches any text within a line. Alone on a line, it matches any
number of lines. Blocks inside an HTML comment run like any other, which keeps setup and cleanup out of sight.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

REPOSITORY = Path(__file__).parents[2]
DOCS = REPOSITORY / "docs"
PAGES = sorted(DOCS.rglob("*.md"))

_FENCE = re.compile(r"(`{3,})(.*)")
PROMPT = "$ "
CONTINUED = "> "
INTERRUPT = "^C"
# The README's examples use the demo from its first command, which test_first_command.py runs.
START_DEMO = "```console terminal=1 varies\n$ raftsim demo\n…\n==> …Ctrl-C to stop…\n```\n"
STOP_DEMO = "```console terminal=1 varies\n^C\n…\n==> Stopping...\n```\n"


@dataclass(slots=True)
class Command:
    """A command and its expected output, which starts at `line` of the page, counted from 1.

    `text` is None for further output of a program that already runs in a terminal.
    """

    text: str | None
    line: int
    output: list[str] = field(default_factory=list)


@dataclass(slots=True)
class Block:
    """A fenced block. `line` is the line number of its opening fence, counted from 1."""

    line: int
    language: str
    options: dict[str, str]
    body: list[str]

    @property
    def varies(self) -> bool:
        return "varies" in self.options

    @property
    def is_run(self) -> bool:
        """Whether the runner plays this block."""
        return self.language == "console" or "file" in self.options

    def commands(self) -> list[Command]:
        """The commands of a console block, each with its output."""
        found: list[Command] = []
        for number, line in enumerate(self.body, self.line + 1):
            if line.startswith(PROMPT) or line == INTERRUPT:
                found.append(Command(line.removeprefix(PROMPT), number + 1))
            elif line.startswith(CONTINUED) and found and found[-1].text and not found[-1].output:
                found[-1].text += "\n" + line.removeprefix(CONTINUED)
                found[-1].line = number + 1
            else:
                if not found:
                    found.append(Command(None, number))
                found[-1].output.append(line)
        return found


def blocks(page: Path) -> list[Block]:
    """All fenced blocks of a page, in order."""
    return parse_blocks(page.read_text(), str(page))


def parse_blocks(text: str, page: str = "a page") -> list[Block]:
    found: list[Block] = []
    fence = ""
    for number, line in enumerate(text.splitlines(), 1):
        if fence:
            if line == fence:
                fence = ""
            else:
                found[-1].body.append(line)
        elif match := _FENCE.fullmatch(line):
            fence, (language, *options) = match[1], (match[2].split() or [""])
            found.append(Block(number, language, dict(_option(word) for word in options), []))
    assert not fence, f"{page}: the block at line {found[-1].line} does not end"
    return found


def is_live(page: Path) -> bool:
    """Whether a page starts servers."""
    if "from raftsim.embed import serve" in page.read_text():
        return True
    typed = [
        command.text or "" for block in blocks(page) if block.language == "console" for command in block.commands()
    ]
    return any(re.search(r"raftsim (demo|drill|agent|cluster start)\b|-live\b", text) for text in typed)


def name_of(page: Path) -> str:
    return str(page.relative_to(DOCS))


def _option(word: str) -> tuple[str, str]:
    key, _, value = word.partition("=")
    return key, value
