"""ARCHITECTURE.md matches the code."""

import re
import tomllib
from pathlib import Path

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from tests.docs.tables import table

ROOT = Path(__file__).parents[2]
PACKAGE = ROOT / "raftsim"
TEXT = (ROOT / "ARCHITECTURE.md").read_text()


def test_referenced_files_exist():
    paths = set(re.findall(r"`(\w+/[\w/]*\w\.(?:py|js|json|md|toml))`", TEXT))
    assert len(paths) > 40
    assert [path for path in paths if not (PACKAGE / path).exists() and not (ROOT / path).exists()] == []


def test_package_table_matches_import_groups():
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    (groups,) = (contract["layers"] for contract in contracts if contract["name"].startswith("Each group"))
    expected = [{name for name in group.split(" : ") if (PACKAGE / name).is_dir()} for group in reversed(groups)]
    cells = table(ROOT / "ARCHITECTURE.md", "Packages").column("Packages").values()
    assert [set(re.findall(r"`(\w+)/`", cell)) for cell in cells] == expected


def test_every_cited_bug_number_can_be_looked_up():
    cited = {number for file in PACKAGE.rglob("*.py") for number in re.findall(r"\bB\d\d\b", file.read_text("utf-8"))}
    explained = {mutant.number for mutant in CATALOGUE.values()} | set(re.findall(r"(?m)^- (B\d\d):", TEXT))
    assert cited <= explained
