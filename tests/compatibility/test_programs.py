"""The examples in every released manual still work, with warnings as errors. `manuals/` has the parts."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests import forked
from tests.compatibility.manuals.changes import CORRECTIONS, REPLACEMENTS, Correction, with_replacements
from tests.compatibility.manuals.exit_codes import recorded
from tests.compatibility.manuals.pages import Page, released_pages
from tests.compatibility.manuals.public_results import problems_of
from tests.compatibility.manuals.transcript import Result, run_page
from tests.compatibility.releases import MANUAL_COMMITS, REPOSITORY, NoHistory, source_of
from tests.docs.play import WARNINGS_AS_ERRORS, Installation

pytestmark = pytest.mark.upgrade

# These run before every merge. Between them, they use most of the public Python modules, and the operator API.
SAMPLE = {
    "d331539/how-to/judge-a-history",
    "d331539/how-to/remove-the-leader",
    "d331539/how-to/use-the-client",
    "d331539/how-to/write-a-scenario",
    "d331539/how-to/write-a-state-machine",
    "693641c2/explanation/what-is-durable-when",
    "dee8deda/how-to/embed-a-server",
    "dee8deda/how-to/script-a-failover-in-python",
    "dee8deda/how-to/use-the-client",
    "dee8deda/how-to/write-a-property-test",
    "dee8deda/how-to/write-a-state-machine",
}
# An installation with --no-deps only has the dependencies of its own release.
NEW_DEPENDENCIES = {"2bd6d195": ("cloudpickle", "msgspec")}


def cases() -> list[object]:
    try:
        pages = released_pages()
    except NoHistory as error:
        return [pytest.param(None, marks=pytest.mark.skip(reason=str(error)))]
    return [pytest.param(page, id=page.name, marks=() if page.name in SAMPLE else pytest.mark.soak) for page in pages]


def installation_for(page: Page, directory: Path) -> Installation:
    """Return today's code, with the release's scenario files and without the packages that it didn't need.

    A forked `raftsim` is faster, but it ignores PYTHONPATH and still sees those packages. So the sample doesn't fork.
    """
    command = (sys.executable, "-m", "raftsim") if page.name in SAMPLE else forked.command()
    release = source_of(page.commit, directory, paths=("scenarios",))
    hidden = directory / "hidden"
    hidden.mkdir()
    for later in MANUAL_COMMITS[MANUAL_COMMITS.index(page.commit) + 1 :]:
        for package in NEW_DEPENDENCIES.get(later, ()):
            (hidden / f"{package}.py").write_text(f"raise ModuleNotFoundError({package!r}, name={package!r})\n")
    variables = WARNINGS_AS_ERRORS | {"PYTHONPATH": f"{REPOSITORY}{os.pathsep}{hidden}"}
    return Installation(scenarios=release / "scenarios", command=command, variables=variables)


def failures_of(page: Page, results: list[Result]) -> Iterator[str]:
    """Describe each difference that isn't a listed correction, and each listed correction that didn't occur."""
    exit_codes = recorded()[page.name]
    corrected = {(line, entry.problem) for entry in CORRECTIONS for line in entry.lines.get(page.name, ())}
    observed = set()
    for result in results:
        line, expected = result.command.line, exit_codes.get(str(result.command.line), ())
        problems = list(problems_of(result, expected, numbers_vary=page.numbers_vary))
        observed.update((line, problem) for problem in problems)
        if breaks := [problem for problem in problems if (line, problem) not in corrected]:
            heading = f"{page.name}:{line}: {', '.join(breaks)}\n$ {result.command.text}"
            released = [f"--- the release exited with {expected or 0}, and the page says", *result.command.output]
            yield "\n".join([heading, *released, "--- it printed", result.output])
    for line, problem in sorted(corrected - observed):
        yield f"{page.name}:{line}: remove the correction, because the command no longer {problem}"


def check(page: Page, directory: Path) -> list[str]:
    results = run_page(with_replacements(page), directory, installation_for(page, directory / "release"))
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


def test_listed_pages_and_replacements_are_in_use(pages):
    corrected = {name for entry in CORRECTIONS for name in entry.lines}
    assert SAMPLE | corrected <= {page.name for page in pages}
    examples = "\n".join(line for page in pages for block in page.examples() for line in block.body)
    assert [text for text in REPLACEMENTS if text not in examples] == []


def test_a_warning_fails_every_kind_of_program(tmp_path):
    files = "```python file=test_warns.py\nimport warnings\nwarnings.warn('old', DeprecationWarning)\n```\n"
    commands = "```console\n$ python test_warns.py\n$ pytest\n$ raftsim run test_warns.py\n```\n"
    page = Page(MANUAL_COMMITS[-1], "example.md", files + commands)
    for result in run_page(page, tmp_path, installation_for(page, tmp_path / "release")):
        assert result.exit_codes != (0,)
        assert "DeprecationWarning: old" in result.output


def test_later_dependencies_are_hidden_from_every_kind_of_program(tmp_path):
    files = "```python file=test_imports.py\nimport msgspec\n```\n"
    commands = "```console\n$ python test_imports.py\n$ pytest\n$ raftsim run test_imports.py\n```\n"
    page = Page("dee8deda", "how-to/write-a-state-machine.md", files + commands)
    for result in run_page(page, tmp_path, installation_for(page, tmp_path / "release")):
        assert "ModuleNotFoundError: msgspec" in result.output


def test_a_correction_only_excuses_its_problem_and_must_occur(monkeypatch):
    page = Page("d331539", "README.md", "```console\n$ raftsim version\n```\n")
    [block] = page.examples()
    correction = Correction("a reason", "exits with [1]", {page.name: (3,)})
    monkeypatch.setattr(f"{__name__}.CORRECTIONS", [correction])

    def failures(exit_code):
        return list(failures_of(page, [Result(block, block.commands()[0], "", (exit_code,))]))

    assert [len(failures(exit_code)) for exit_code in (1, 0, 2)] == [0, 1, 2]
