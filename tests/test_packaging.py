"""The package's hand-maintained lists cover the manual and the dependencies."""

from __future__ import annotations

import tomllib
from itertools import chain
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[1]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())


def test_the_wheel_has_the_whole_manual_except_its_images():
    included = PROJECT["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]
    assert {f"docs/{path.name}" for path in (ROOT / "docs").glob("[!.]*")} - included.keys() == {"docs/images"}


def test_every_dependency_is_locked_to_a_version_that_it_allows():
    lines = (ROOT / "constraints.txt").read_text().splitlines()
    locked = dict(line.split()[0].split("==") for line in lines if not line.startswith("#"))
    entries = chain(PROJECT["project"]["dependencies"], *PROJECT["dependency-groups"].values())
    for requirement in (Requirement(entry) for entry in entries if "include-group" not in entry):
        assert locked[canonicalize_name(requirement.name)] in requirement.specifier
