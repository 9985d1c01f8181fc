"""`raftsim guide`: the manual in the terminal. Each page of docs/ is a topic.

A page with a section `## As a test` is the guide to the scenarios that this section runs.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator, Mapping
from pathlib import Path
from textwrap import fill
from typing import Final

import click

from raftsim.base.data_files import shipped
from raftsim.base.errors import Failure
from raftsim.cli.arguments.go_style_options import closest, command
from raftsim.cli.arguments.shell_completion import starting_with
from raftsim.cli.printing.tables import columnize

INDEX: Final = "README.md"
_ENTRY: Final = re.compile(r"- \[(?P<title>[^]]+)\]\((?P<path>[^)]+\.md)\)(?P<rest>.*)", re.DOTALL)
_LINK: Final = re.compile(r"\[([^]]+)\]\(([^)]+)\)")
_TEST: Final = re.compile(r"^## As a test\n.*?^\$ raftsim run ([a-z0-9 -]*[a-z0-9])", re.MULTILINE | re.DOTALL)
_FENCE: Final = re.compile(r"(`{3,})(.*)")
_INDENT: Final = "    "
_HEADING: Final = re.compile(r"^(##+) (.*)\n", re.MULTILINE)
_MOVED: Final = {  # topics of earlier releases whose page or section has another name now
    "a-lost-management-token": "replace-a-lost-management-token",
    "break-a-cluster-from-the-page": "use-the-page",
    "from-a-failing-seed-to-a-scenario": "sweep-and-shrink",
    "let-autopilot-clean-up": "let-the-autopilot-clean-up",
    "look-at-a-run": "use-the-page",
    "one-raft-two-worlds": "simulated-and-live",
    "own-raft": "the-contract",
    "plan-common-maintenance": "check-a-maintenance",
    "rolling-restart": "restart-and-upgrade",
    "simulated-against-live": "simulated-and-live",
    "take-a-server-out": "remove-a-server",
}


def topics() -> dict[str, Path]:
    """Every topic with its page."""
    return {path.stem: path for path in sorted(shipped("docs").rglob("*.md")) if path.name != INDEX}


def sections() -> dict[str, dict[str, str]]:
    """The index of docs/: the topics under each heading, with their descriptions."""
    topics_by_heading: dict[str, dict[str, str]] = {}
    heading = ""
    for block in re.split(r"\n(?=- )|\n\n", (shipped("docs") / INDEX).read_text(encoding="utf-8")):
        if match := _ENTRY.match(block):
            about = " ".join((match["title"] + match["rest"]).split())
            topics_by_heading.setdefault(heading or "Begin here:", {})[Path(match["path"]).stem] = about
        elif block.endswith(":"):
            heading = block
    return topics_by_heading


def search(words: str) -> dict[str, str]:
    """The topics with these words, in the order of the index, with their descriptions.

    A test without a result is followed by the next one, which is less exact.
    """
    about = {topic: text for rows in sections().values() for topic, text in rows.items()}
    words = _plain_words(_MOVED.get(words, words))
    texts = {topic: path.read_text(encoding="utf-8") for topic, path in topics().items()}

    def has_words(text: str) -> bool:
        return all(word in _plain_words(text) for word in words.split())

    for fits in (
        lambda topic: _plain_words(topic) == words,
        lambda topic: " " in words and bool(section(texts[topic], words)),
        has_words,
        lambda topic: has_words(about[topic]),
        lambda topic: words in _plain_words(texts[topic]),
        lambda topic: has_words(texts[topic]),
    ):
        if matches := {topic: text for topic, text in about.items() if fits(topic)}:
            return matches
    return {}


def _plain_words(text: str) -> str:
    """The words alone, so that a heading is the same as its anchor in a link."""
    return " ".join(re.sub(r"[^\w\s-]", "", text.lower()).replace("-", " ").split())


def scenarios_of(path: Path) -> list[str]:
    """The names of the scenarios that a page is the guide to."""
    test = _TEST.search(path.read_text(encoding="utf-8"))
    return [word for word in test[1].split() if not word.startswith("-")] if test else []


def guide_to(scenario: str) -> str | None:
    """The topic that is the guide to a scenario."""
    return next((topic for topic, path in topics().items() if scenario in scenarios_of(path)), None)


def section(text: str, title: str) -> str:
    """The section of a page with this title and all of its subsections, or ""."""
    for heading in _HEADING.finditer(text):
        if _plain_words(heading[2]) == _plain_words(title):
            end = re.compile(rf"^#{{2,{len(heading[1])}}} ", re.MULTILINE).search(text, heading.end())
            return text[heading.start() : end.start() if end else None]
    return ""


def rendered(text: str, known: Mapping[str, Path], width: int) -> str:
    """A page as plain text: a link to another topic becomes a `raftsim guide` command, code is indented."""
    return "\n".join(_lines(text, known, width)).strip() + "\n"


def _lines(text: str, known: Mapping[str, Path], width: int) -> Iterator[str]:
    paragraph: list[str] = []
    fence = ""
    for line in [*text.splitlines(), ""]:
        if fence:
            if line == fence:
                fence = ""
            else:
                yield _INDENT + line if line else ""
            continue
        if line.startswith(_INDENT) and not paragraph:  # code, such as the options in the reference of commands
            yield line
            continue
        if line and not line.startswith(("#", "|", "```")) and not (paragraph and re.match(r"- |\d+\. ", line)):
            paragraph.append(line)
            continue
        if paragraph:
            yield _filled(" ".join(part.strip() for part in paragraph), known, width)
            paragraph = []
        if match := _FENCE.fullmatch(line):
            fence = match[1]
            if file := re.search(r"file=(\S+)", match[2]):
                yield f"{file[1]}:"
        elif line.startswith("#"):
            title = line.lstrip("# ")
            yield from (title, ("=" if line.startswith("# ") else "-") * len(title))
        elif re.match(r"- |\d+\. ", line):
            paragraph.append(line)
        else:
            yield _plain(line, known)


def _filled(paragraph: str, known: Mapping[str, Path], width: int) -> str:
    marker = re.match(r"- |\d+\. |> ", paragraph)
    hanging = " " * len(marker[0]) if marker else ""
    text = _plain(paragraph, known)
    return fill(text, width, subsequent_indent=hanging, break_on_hyphens=False, break_long_words=False)


def _plain(text: str, known: Mapping[str, Path]) -> str:
    def link_text(link: re.Match[str]) -> str:
        page, hash, title = link[2].partition("#")
        topic = Path(page).stem
        return f"{link[1]} (raftsim guide {topic}{hash}{title})" if topic in known else link[1]

    return re.sub(r"\*\*(.+?)\*\*", r"\1", _LINK.sub(link_text, text))


_WIDTH: Final = (40, 100)


@command(
    "guide",
    ("List all pages", "raftsim guide"),
    ("Repair a cluster", "raftsim guide something-is-wrong"),
    ("Find a page by any words", "raftsim guide disk full"),
)
@click.argument("topic", nargs=-1, shell_complete=lambda _, __, incomplete: starting_with(incomplete, topics()))
def guide(*, topic: tuple[str, ...]) -> None:
    """Read a page of the manual, or list all pages.

    TOPIC is the name of a page, a heading, or any words to search for. If several pages have them, the command lists
    these pages. PAGE#HEADING is one section of a page.
    """

    if not topic:
        for heading, rows in sections().items():
            print(f"{heading}\n{columnize([('', *row) for row in rows.items()])}\n")
        return
    words = " ".join(topic)
    page, _, title = words.partition("#")
    pages = search(page)
    if title and not any(section(topics()[name].read_text(encoding="utf-8"), title) for name in pages):
        pages = search(title) or pages  # the section has moved to another page
    if not pages:
        guess = closest(words, list(topics()))
        raise Failure(f"no page has {words!r}" + (f" (did you mean {guess}?)" if guess else "; see: raftsim guide"))
    if len(pages) > 1:
        print(f"Pages with {words!r}:\n{columnize([('', *row) for row in pages.items()])}")
        return
    known = topics()
    path = known[next(iter(pages))]
    text = path.read_text(encoding="utf-8")
    columns = max(_WIDTH[0], min(shutil.get_terminal_size().columns, _WIDTH[1]))
    shown = section(text, title or _MOVED.get(words, words)) or text
    print(rendered(shown, known, columns), end="")
    if scenarios := scenarios_of(path):
        print("\n" + "\n".join(f"Rehearse it: raftsim run {scenario} -watch" for scenario in scenarios))
