"""Look up pages and sections of the manual.

Each page in docs/ is a topic. HTML comments in a page hold the test setup for its examples, and readers never see
them. A page with a `## Rehearse it` section is the guide to the scenarios that the section runs.
"""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

from raftsim.base.data_files import bundled_directory

INDEX: Final = "README.md"
_FIRST_GROUP: Final = "Start here:"
_INDEX_ENTRY: Final = re.compile(r"- \[(?P<title>[^]]+)\]\((?P<path>[^)]+\.md)\)(?P<rest>.*)", re.DOTALL)
_REHEARSAL: Final = re.compile(r"^## Rehearse it\n.*?`raftsim run ([a-z0-9 -]*[a-z0-9])", re.MULTILINE | re.DOTALL)
_HEADING: Final = re.compile(r"^(##+) (.*)\n", re.MULTILINE)
_HIDDEN_BLOCK: Final = re.compile(r"^<!--.*?-->\n+", re.MULTILINE | re.DOTALL)


def topics() -> dict[str, Path]:
    """Return the path of each page, by topic."""
    return {path.stem: path for path in sorted(bundled_directory("docs").rglob("*.md")) if path.name != INDEX}


def visible_text(page: Path) -> str:
    """Return a page's Markdown without its hidden test setup."""
    return _HIDDEN_BLOCK.sub("", page.read_text(encoding="utf-8"))


def sections() -> dict[str, dict[str, str]]:
    """Return the manual's index: the topics under each heading, with their descriptions."""
    topics_by_heading: dict[str, dict[str, str]] = {}
    heading = _FIRST_GROUP
    for block in re.split(r"\n(?=- )|\n\n", visible_text(bundled_directory("docs") / INDEX)):
        if entry := _INDEX_ENTRY.match(block):
            description = " ".join((entry["title"] + entry["rest"]).split())
            topics_by_heading.setdefault(heading, {})[Path(entry["path"]).stem] = description
        elif block.endswith(":"):
            heading = block
    return topics_by_heading


def search(query: str) -> dict[str, str]:
    """Return the topics that match a query, with their descriptions, in index order.

    Tries the strictest matching rule first, and falls back to looser rules until a topic matches.
    """
    descriptions = {topic: text for rows in sections().values() for topic, text in rows.items()}
    phrase = _normalize(query)
    pages = {topic: visible_text(path) for topic, path in topics().items()}

    def has_all_words(text: str) -> bool:
        return all(word in _normalize(text) for word in phrase.split())

    matchers: tuple[Callable[[str], bool], ...] = (
        lambda topic: _normalize(topic) == phrase,
        lambda topic: " " in phrase and bool(section(pages[topic], phrase)),
        has_all_words,
        lambda topic: has_all_words(descriptions[topic]),
        lambda topic: phrase in _normalize(pages[topic]),
        lambda topic: has_all_words(pages[topic]),
    )
    for matches in matchers:
        if results := {topic: text for topic, text in descriptions.items() if matches(topic)}:
            return results
    return {}


def _normalize(text: str) -> str:
    """Reduce text to lowercase words, so that a heading compares equal to its link anchor."""
    return " ".join(re.sub(r"[^\w\s-]", "", text.lower()).replace("-", " ").split())


def scenarios_of(page: Path) -> list[str]:
    """Return the names of the scenarios that a page documents."""
    command = _REHEARSAL.search(visible_text(page))
    return [word for word in command[1].split() if not word.startswith("-")] if command else []


def guide_to(scenario: str) -> str | None:
    """Return the topic that documents a scenario, if there is one."""
    return next((topic for topic, path in topics().items() if scenario in scenarios_of(path)), None)


def section(text: str, title: str) -> str:
    """Return the section with the given title, including its subsections, or "" if the page has none."""
    for heading in _HEADING.finditer(text):
        if _normalize(heading[2]) == _normalize(title):
            end = re.compile(rf"^#{{2,{len(heading[1])}}} ", re.MULTILINE).search(text, heading.end())
            return text[heading.start() : end.start() if end else None]
    return ""
