"""Tests that the HTML report escapes all text and is self-contained."""

import re
from dataclasses import replace
from html import unescape
from html.parser import HTMLParser

import pytest

from raftsim.report.html import tag, text
from raftsim.report.report_model import Run
from raftsim.report.report_page import page
from raftsim.report.sweep_page import index
from raftsim.trace.timeline.model import Span
from tests.report.runs import broken, from_text, played, saying, trace

HOSTILE = (
    "<script>alert(1)</script>",
    "</title></style><script>alert(1)</script>",
    "\"><img src=x onerror='alert(1)'>",
    "' onload='alert(1)",
    "--><svg/onload=alert(1)>",
    "]]><script>alert(1)</script>",
    "&lt;script&gt;",
)


class Structure(HTMLParser):
    """A page's elements, their attribute names, and its text."""

    def __init__(self, document: str) -> None:
        super().__init__()
        self.elements: list[tuple[str, ...]] = []
        self.text = ""
        self.feed(document)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, *(name for name, _ in attrs)))

    def handle_data(self, data: str) -> None:
        self.text += data


@pytest.fixture
def run() -> Run:
    """A run whose report has every section."""
    return broken()


@pytest.mark.parametrize("hostile", HOSTILE)
def test_all_text_is_escaped(run: Run, hostile: str) -> None:
    """The report has the same elements and attributes regardless of its text."""
    found = Structure(page([saying(run, hostile)]))
    harmless = Structure(page([saying(run, "x" * len(hostile))]))
    assert found.elements == harmless.elements
    assert "script" not in {name for name, *_ in found.elements}
    assert hostile in found.text


def test_control_characters_are_replaced() -> None:
    assert text("a\x00b\x1bc\ud800d\u202ee\nf") == "a\ufffdb\ufffdc\ufffdd\ufffde\nf"
    assert tag("p", "<", title='"') == '<p title="&quot;">&lt;</p>'


def test_report_is_self_contained(run: Run) -> None:
    document = page([run])
    assert re.findall(r'(?:src|href|action)="(?!#|data:)', document) == []
    assert re.findall(r"url\(|@import|<script| style=| on\w+=", document) == []
    assert "default-src 'none'" in unescape(document)


def test_player_is_self_contained() -> None:
    """A report is readable without JavaScript. Elements that require it stay hidden until the script runs."""
    document = page([played("leader-isolated", 7)])
    scripts = [attributes for name, *attributes in Structure(document).elements if name == "script"]
    assert scripts == [["type"], ["type", "id", "data-seen", "data-outages"], ["type"]]
    assert re.findall(r'(?<!popovertarget)(?:src|href|action)="(?!#|\?|data:)', document) == []
    assert re.findall(r'<p class="play" hidden="">', document)
    assert len(document) < 1_000_000


def test_section_order(run: Run) -> None:
    """The event summary comes first, and the statistics come last."""
    document = page([run])
    titles = re.findall(r"<h2[^>]*>([^<]+)</h2>", document)
    assert titles == [
        "Scenario",
        "Faults",
        "Elections",
        "Invariants",
        "What clients saw",
        "Configurations",
        "Messages",
        "Statistics",
    ]
    whole = Structure(document).text
    places = [
        whole.index(text)
        for text in ("No leader for", "n1 is elected", "Scenario", "Exit code", "To reproduce this run")
    ]
    assert places == sorted(places)


def test_report_is_deterministic(run: Run) -> None:
    assert page([run]) == page([run])


def test_several_runs_have_an_index(run: Run) -> None:
    passed = played("leader-isolated", 7)
    document = page([passed, run])
    assert "2 scenarios: 1 PASS, 1 FAIL" in document
    for number, name in enumerate(("leader-isolated", "figure-8"), 1):
        assert f'<a href="#run-{number}">{name}</a>' in document
        assert document.count(f'id="run-{number}"') == 1


def test_steps_show_where_run_failed() -> None:
    """A run ends either at a step or at the final expectation."""
    steps = "  - until: {leader: one}\n  - check: {voters: 4}\n  - run: 1s\n"
    *_, check, rest = from_text(steps).facts.steps
    assert [line.wrong for line in check.told] == [True]
    assert (rest.source, rest.time_s) == ("run: 1s", None)
    expected = from_text("  - until: {leader: one}\nexpect: {voters: 4}\n").facts.steps[-1]
    assert (expected.source, [line.wrong for line in expected.told]) == ("expect: {voters: 4}", [True])


def test_live_run_has_client_results() -> None:
    """Live runs have no trace."""
    titles = re.findall(r"<h2[^>]*>([^<]+)</h2>", page([replace(broken(), trace=None)]))
    assert titles == ["Checks", "Scenario", "What clients saw", "Events", "Statistics"]


def test_report_size_is_bounded() -> None:
    """A long list is truncated, and its caption says so."""
    run = broken()
    many = tuple(Span("n1", "down", "", number / 1000, number / 1000 + 0.0005) for number in range(10_000))
    document = page([replace(run, trace=replace(trace(run), faults=many))])
    assert "first 500 of 10,000" in document
    assert len(document) < 2_000_000


def test_interrupted_sweep_is_not_reported_as_passed() -> None:
    counts = {"done": 8, "passed": 8, "failed": 0, "vacuous": 0}
    found = {"subject": "swarm", "seeds": [0, 9], **counts, "failures": [], "figures": {}, "seen": {}, "missed": []}
    text = Structure(index(found, {}, {})).text
    assert "STOPPED swarm" in text
    assert "8 of 8 seeds passed, 0 failed, 0 vacuous, 2 not run." in text
