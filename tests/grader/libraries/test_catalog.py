"""The catalog's entries are consistent, and version ranges select the right releases."""

import re

import pytest

from raftsim.grader.invariants.rules import DESCRIPTIONS
from raftsim.grader.libraries.catalog import GoAdapter, find_library, libraries
from raftsim.grader.libraries.known_issues import Symptom
from raftsim.grader.libraries.versions import Versions, release_order

each_library = pytest.mark.parametrize("library", libraries(), ids=lambda library: library.name)


@each_library
def test_library_lookup_by_name_and_alias(library) -> None:
    assert {find_library(name.upper()).name for name in (library.name, *library.aliases)} == {library.name}
    assert (library.directory / ("main.go" if isinstance(library.adapter, GoAdapter) else "adapter.py")).is_file()


@each_library
def test_known_issues_are_well_formed(library) -> None:
    assert len({issue.reference for issue in library.known_issues}) == len(library.known_issues)
    for issue in library.known_issues:
        assert all(release_order(bound) for bound in (issue.affected.since, issue.affected.before) if bound)
        for symptom in issue.symptoms:
            assert {*symptom.invariants} <= DESCRIPTIONS.keys()
            assert all(map(re.compile, (*symptom.patterns, *symptom.unless)))


@pytest.mark.parametrize(
    ("version", "is_included"),
    [
        ("v1.3.1", False),
        ("v1.3.2", True),
        ("1.3.9", True),
        ("v1.3.10-rc.1", True),
        ("v1.3.10", False),
        ("v3.3.27+incompatible", False),
        ("v1.8.1-0.20260101000000-abcdef012345", True),
        ("", True),
    ],
)
def test_range_only_excludes_releases_outside_it(version, is_included) -> None:
    assert Versions("v1.3.2", "v1.3.10").may_include(version) == is_included


def test_symptom_needs_its_invariant_and_every_pattern() -> None:
    symptom = Symptom(("service",), ("^a$", "b"), unless=("c",))
    assert symptom.matches("service", "b\na")
    assert not symptom.matches("catch-up", "b\na")
    assert not symptom.matches("service", "a")
    assert not symptom.matches("service", "b\na\nc")


def test_symptom_can_require_a_blockage() -> None:
    symptom = Symptom(("service",), blockages=("no_campaign",))
    assert symptom.matches("service", "", "no_campaign")
    assert not symptom.matches("service", "", "vote_denied")
