"""Every promise on the guarantees page cites checks that exist."""

import pytest

from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.check.all_checkers import INVARIANTS
from raftsim.storm.promises import check_names
from tests.docs.pages import DOCS, REPOSITORY
from tests.docs.tables import marked, table

PAGE = DOCS / "explanation" / "guarantees.md"


@pytest.mark.parametrize("section", ["Writes", "Reads", "Membership changes", "Locks", "Backups", "Recovery"])
def test_every_promise_cites_existing_checks(section: str) -> None:
    invariants = {invariant.name for invariant in INVARIANTS}
    constants = vars(results) | vars(check_names)
    swarm_checks = {value for name, value in constants.items() if name.isupper() and isinstance(value, str)}
    test_files = {path.relative_to(REPOSITORY).as_posix() for path in REPOSITORY.glob("tests/**/test_*.py")}
    for promise, cell in table(PAGE, section).column("Checked by").items():
        checks = set(marked(cell))
        assert checks, promise
        assert checks - invariants - swarm_checks - test_files == set(), promise


def test_every_check_inside_the_servers_has_mutants() -> None:
    page = (DOCS / "reference" / "checks.md").read_text()
    section = page.partition("## Checks inside the servers")[2].partition("\n#")[0]
    listed = set(marked(" ".join(section.split())))
    assert listed == {value for name, value in vars(check_names).items() if name.isupper() and isinstance(value, str)}
    assert listed <= {mutant.failed_check for mutant in CATALOGUE.values()}
