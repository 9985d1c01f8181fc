"""ARCHITECTURE.md matches the code."""

import re
import tomllib
from pathlib import Path

from raftsim.bughunt.mutants.catalogue import CATALOGUE

ROOT = Path(__file__).parents[2]
PACKAGE = ROOT / "raftsim"
TEXT = (ROOT / "ARCHITECTURE.md").read_text()


def test_referenced_files_exist():
    paths = set(re.findall(r"`(\w+/[\w/]*\w\.(?:py|js|json|md|toml))`", TEXT))
    examples = {path for path in paths if "openbao" in path}
    assert len(paths) > 40
    assert [path for path in paths - examples if not (PACKAGE / path).exists() and not (ROOT / path).exists()] == []


def test_package_table_matches_import_layers():
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    (layers,) = (contract["layers"] for contract in contracts if contract.get("exhaustive"))
    expected = [[name for name in re.split(" [|:] ", layer) if (PACKAGE / name).is_dir()] for layer in layers]
    table = TEXT.partition("| Package | Contents |\n|---|---|\n")[2].partition("\n\n")[0]
    assert [re.findall(r"`(\w+)/`", row.split("|")[1]) for row in table.splitlines()] == expected


def test_every_cited_bug_number_can_be_looked_up():
    cited = {number for file in PACKAGE.rglob("*.py") for number in re.findall(r"\bB\d\d\b", file.read_text("utf-8"))}
    explained = {mutant.number for mutant in CATALOGUE.values()} | set(re.findall(r"(?m)^- (B\d\d):", TEXT))
    assert cited <= explained
