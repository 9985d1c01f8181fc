"""Test that every known bug has a mutant, with a description and a reproducer that fails only with the mutant."""

import builtins
import dis

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE, MUTANT_MODULES
from raftsim.bughunt.mutants.mutant import Mutant
from raftsim.bughunt.mutants.run_reproducer import check_reproducer, reproducer_file
from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage

KNOWN = {
    "B01", "B02", "B03", "B04", "B05", "B07", "B09", "B12", "B13", "B15", "B16", "B21", "B24", "B25",
    "B26", "B27", "B28", "B29", "B31", "B35", "B38", "B39", "B40", "B42", "B44", "B46", "B47", "B49",
    "B50", "B51", "B54", "B55", "B56", "B58", "B60", "B61", "B66", "B67", "B68", "B69", "B70", "B72",
}  # fmt: skip


def test_no_known_bug_is_missing() -> None:
    assert {mutant.number for mutant in CATALOGUE.values()} >= KNOWN


def test_ids_are_unique() -> None:
    assert len(CATALOGUE) == sum(isinstance(found, Mutant) for part in MUTANT_MODULES for found in vars(part).values())


def test_every_reproducer_file_has_a_mutant() -> None:
    reproducers = {reproducer_file(mutant) for mutant in CATALOGUE.values() if mutant.reproducer is None}
    assert reproducers == set(next(iter(reproducers)).parent.iterdir())


@pytest.mark.parametrize("id", CATALOGUE)
def test_every_mutant_has_a_title_source_and_description(id: str) -> None:
    mutant = CATALOGUE[id]
    assert mutant.title
    assert mutant.source
    assert len(mutant.description) > 40


def test_every_patch_applies_and_uses_only_defined_names(monkeypatch: pytest.MonkeyPatch) -> None:
    """Patches are strings, so ruff and mypy don't notice when a rename breaks one."""
    package = MutatedPackage(next(iter(CATALOGUE)))
    patched = []
    patching = package.module("bughunt.mutants.mutant")
    monkeypatch.setattr(patching, "replace", lambda *args: patched.append(args[2]))
    try:
        for mutant in package.module("bughunt.mutants.catalogue").CATALOGUE.values():
            patching.restore()
            mutant.inject()
    finally:
        package.close()
    undefined = [
        (function.__name__, instruction.argval)
        for function in patched
        for instruction in dis.get_instructions(function)
        if instruction.opname == "LOAD_GLOBAL" and instruction.argval not in {*function.__globals__, *vars(builtins)}
    ]
    assert len(patched) > len(CATALOGUE) / 2
    assert undefined == []


@pytest.mark.parametrize(
    "seeds",
    [pytest.param(range(1), id="first seed"), pytest.param(range(1, 20), id="more seeds", marks=pytest.mark.soak)],
)
@pytest.mark.parametrize("id", CATALOGUE)
def test_reproducer_fails_only_with_its_mutant(id: str, seeds: range) -> None:
    assert check_reproducer(id, seeds) == ""
