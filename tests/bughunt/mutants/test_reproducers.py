"""The servers pass the reproducer of every known bug. test_catalogue.py checks that each one detects its mutant."""

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import NO_FAILURE, run_reproducer


@pytest.mark.parametrize("id", CATALOGUE)
def test_reproducer_passes_without_its_mutant(id):
    assert run_reproducer(id, 0) == NO_FAILURE
