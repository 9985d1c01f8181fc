"""The examples in the latest release's manual still work, with warnings as errors. `manuals/` has the parts."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests import forked
from tests.compatibility.manuals.changes import CORRECTIONS, Correction
from tests.compatibility.manuals.exit_codes import recorded
from tests.compatibility.manuals.pages import Page, released_pages
from tests.compatibility.manuals.public_results import problems_of
from tests.compatibility.manuals.transcript import Result, run_page
from tests.compatibility.releases import MANUAL_COMMIT, REPOSITORY, NoHistory, source_of
from tests.docs.play import WARNINGS_AS_ERRORS, Installation

pytestmark = pytest.mark.upgrade

# These run before every merge. Between them, they use most of the public Python modules, and the operator API.
SAMPLE = {
    "explanation/guarantees",
    "how-to/change-membership",
    "how-to/check-a-history",
    "how-to/embed-a-server",
    "how-to/script-a-failover-in-python",
    "how-to/use-the-client",
    "how-to/write-a-property-test",
    "how-to/write-a-scenario",
    "how-to/write-a-state-machine",
}


def cases() -> list[object]:
    try:
        pages = released_pages()
    except NoHistory as error:
        return [pytest.param(None, marks=pytest.mark.skip(reason=str(error)))]
    return [pytest.param(page, id=page.name, marks=() if page.name in SAMPLE else pytest.mark.soak) for page in pages]


def installation_for(page: Page, directory: Path) -> Installation:
    """Return today's code, with the release's scenario files.

    A forked `raftsim` is faster, but the sample starts a new interpreter, as a user does.
    """
    command = (sys.executable, "-m", "raftsim") if page.name in SAMPLE else forked.command()
    release = source_of(MANUAL_COMMIT, directory, paths=("scenarios",))
    variables = WARNINGS_AS_ERRORS | {"PYTHONPATH": str(REPOSITORY)}
    return Installation(scenarios=release / "scenarios", command=command, variables=variables)


def failures_of(page: Page, results: list[Result]) -> Iterator[str]:
    """Describe each difference that isn't a listed correction, and each listed correction that didn't occur."""
    exit_codes = recorded()[page.name]
    corrected = {(line, entry.problem) for entry in CORRECTIONS for line in entry.lines.get(page.name, ())}
    observed = set()
    for result in results:
        line, expected = result.command.line, exit_codes.get(str(result.command.line), ())
        problems = list(problems_of(result, expected))
        observed.update((line, problem) for problem in problems)
        if breaks := [problem for problem in problems if (line, problem) not in corrected]:
            heading = f"{page.name}:{line}: {', '.join(breaks)}\n$ {result.command.text}"
            released = [f"--- the release exited with {expected or 0}, and the page says", *result.command.output]
            yield "\n".join([heading, *released, "--- it printed", result.output])
    for line, problem in sorted(corrected - observed):
        yield f"{page.name}:{line}: remove the correction, because the command no longer {problem}"


def check(page: Page, directory: Path) -> list[str]:
    results = run_page(page, directory, installation_for(page, directory / "release"))
    return list(failures_of(page, results))


@pytest.fixture
def pages() -> list[Page]:
    try:
        return released_pages()
    except NoHistory as error:
        pytest.skip(str(error))


@pytest.mark.live
@pytest.mark.timeout(600)
@pytest.mark.parametrize("page", cases())
def test_released_examples_still_work(page, tmp_path):
    failures = check(page, tmp_path)
    assert not failures, "\n\n".join(failures)


def test_every_page_has_recorded_exit_codes(pages):
    assert recorded().keys() == {page.name for page in pages}


def test_listed_pages_exist(pages):
    corrected = {name for entry in CORRECTIONS for name in entry.lines}
    assert SAMPLE | corrected <= {page.name for page in pages}


def test_a_warning_fails_every_kind_of_program(tmp_path):
    files = "```python file=test_warns.py\nimport warnings\nwarnings.warn('old', DeprecationWarning)\n```\n"
    commands = "```console\n$ python test_warns.py\n$ pytest\n$ raftsim run test_warns.py\n```\n"
    page = Page("example.md", files + commands)
    for result in run_page(page, tmp_path, installation_for(page, tmp_path / "release")):
        assert result.exit_codes != (0,)
        assert "DeprecationWarning: old" in result.output


def test_a_correction_only_excuses_its_problem_and_must_occur(monkeypatch):
    page = Page("README.md", "```console\n$ raftsim version\n```\n")
    [block] = page.examples()
    correction = Correction("a reason", "exits with [1]", {page.name: (3,)})
    monkeypatch.setattr(f"{__name__}.CORRECTIONS", [correction])

    def failures(exit_code):
        return list(failures_of(page, [Result(block, block.commands()[0], "", (exit_code,))]))

    assert [len(failures(exit_code)) for exit_code in (1, 0, 2)] == [0, 1, 2]
