"""The package's hand-maintained lists cover the manual and the dependencies."""

import re
import tomllib
from itertools import chain
from pathlib import Path

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[1]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())
CONSTRAINTS = [line for line in (ROOT / "constraints.txt").read_text().splitlines() if not line.startswith("#")]
DEPENDENCIES = [
    entry
    for entry in chain(PROJECT["project"]["dependencies"], *PROJECT["dependency-groups"].values())
    if "include-group" not in entry
]


def test_the_wheel_has_the_whole_manual_except_its_images():
    included = PROJECT["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]
    assert {f"docs/{path.name}" for path in (ROOT / "docs").glob("[!.]*")} - included.keys() == {"docs/images"}


def test_every_dependency_is_locked_to_a_version_that_it_allows():
    pins = [line.split()[0].split("==") for line in CONSTRAINTS]
    for requirement in map(Requirement, DEPENDENCIES):
        versions = [version for name, version in pins if name == canonicalize_name(requirement.name)]
        assert any(version in requirement.specifier for version in versions), requirement


def test_no_marker_compares_the_kernel_release_as_a_version():
    """pip evaluates every part of a marker, and some versions of it crash on a release such as `6.8.0-45-generic`."""
    for entry in chain(DEPENDENCIES, CONSTRAINTS, *PROJECT["project"]["optional-dependencies"].values()):
        assert not re.search(r"(?<! in )platform_release", entry)
