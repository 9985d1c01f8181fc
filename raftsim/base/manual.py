"""Looks up pages and sections of the manual. Each page in docs/ is a topic.

A page with a section `## As a test` is the guide to the scenarios which that section runs.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

from raftsim.base.data_files import shipped

INDEX: Final = "README.md"
_ENTRY: Final = re.compile(r"- \[(?P<title>[^]]+)\]\((?P<path>[^)]+\.md)\)(?P<rest>.*)", re.DOTALL)
_TEST: Final = re.compile(r"^## As a test\n.*?^\$ raftsim run ([a-z0-9 -]*[a-z0-9])", re.MULTILINE | re.DOTALL)
_HEADING: Final = re.compile(r"^(##+) (.*)\n", re.MULTILINE)
MOVED_TOPICS: Final = {  # topics of earlier releases whose page or section has another name now
    "a-lost-management-token": "replace-a-lost-management-token",
    "break-a-cluster-from-the-page": "use-the-web-ui",
    "change-the-members": "change-membership",
    "check-a-maintenance": "check-a-maintenance-plan",
    "explain-a-log": "analyze-logs",
    "from-a-failing-seed-to-a-scenario": "sweep-and-shrink",
    "judge-the-mit-lab": "test-an-mit-lab-solution",
    "let-autopilot-clean-up": "let-the-autopilot-clean-up",
    "look-at-a-run": "use-the-web-ui",
    "lost-quorum": "recover-from-quorum-loss",
    "one-raft-two-worlds": "simulated-and-live",
    "own-raft": "the-contract",
    "plan-common-maintenance": "check-a-maintenance-plan",
    "planted-bugs": "mutants",
    "rolling-restart": "restart-and-upgrade",
    "simulated-against-live": "simulated-and-live",
    "survive-a-lost-quorum": "recover-from-quorum-loss",
    "take-a-server-out": "remove-a-server",
    "use-the-page": "use-the-web-ui",
    "what-is-durable-when": "durability",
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
    words = _plain_words(MOVED_TOPICS.get(words, words))
    texts = {topic: path.read_text(encoding="utf-8") for topic, path in topics().items()}

    def has_words(text: str) -> bool:
        return all(word in _plain_words(text) for word in words.split())

    tests: tuple[Callable[[str], bool], ...] = (
        lambda topic: _plain_words(topic) == words,  # the name of a page
        lambda topic: " " in words and bool(section(texts[topic], words)),  # a heading
        has_words,  # all words in the name
        lambda topic: has_words(about[topic]),  # all words in the description
        lambda topic: words in _plain_words(texts[topic]),  # the phrase in the text
        lambda topic: has_words(texts[topic]),  # all words in the text
    )
    for fits in tests:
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
