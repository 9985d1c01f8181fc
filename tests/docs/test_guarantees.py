"""Every promise on the guarantees page cites checks that exist."""

from __future__ import annotations

import pytest

from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.check.all_checkers import INVARIANTS
from tests.docs.pages import DOCS, REPOSITORY
from tests.docs.tables import marked, table

PAGE = DOCS / "explanation" / "guarantees.md"


@pytest.mark.parametrize("section", ["Writes", "Reads", "Membership changes", "Locks", "Backups", "Recovery"])
def test_every_promise_cites_existing_checks(section: str) -> None:
    invariants = {invariant.name for invariant in INVARIANTS}
    swarm_checks = {value for name, value in vars(results).items() if name.isupper() and isinstance(value, str)}
    test_files = {path.relative_to(REPOSITORY).as_posix() for path in REPOSITORY.glob("tests/**/test_*.py")}
    for promise, cell in table(PAGE, section).column("Checked by").items():
        checks = set(marked(cell))
        assert checks, promise
        assert checks - invariants - swarm_checks - test_files == set(), promise
