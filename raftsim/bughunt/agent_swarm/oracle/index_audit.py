"""Checks that a history never issues an index of the history that it was recovered or restored from."""

from typing import Final

from raftsim.bughunt.agent_swarm.oracle.ledger import Ledger, Version
from raftsim.bughunt.agent_swarm.oracle.results import FRESH_INDEXES
from raftsim.bughunt.agent_swarm.oracle.truth import Truth

_MAX_INDEX: Final = 1 << 53  # Some JSON parsers round larger integers.


def audit_recoveries(truth: Truth) -> None:
    """Check each recovered history at its first command. Everything stored by then must have a new index."""
    for ledger in truth.ledgers.values():
        commands = (version for version in ledger.versions[1:] if version.is_command and not version.is_inherited)
        first = next(commands, None)
        if ledger.parent is None or first is None:
            continue
        check_fresh(truth, first, ledger.parent)
        for key, variable in first.state.variables.items():
            if variable["ModifyIndex"] != first.visible_index:
                problem = f"{first} follows a recovery, but {key} still has the index {variable['ModifyIndex']}"
                truth.results.fail(FRESH_INDEXES, first.committed_at, "", problem)


def check_fresh(truth: Truth, version: Version, source: Ledger) -> None:
    """Check the version with which a history continues from `source`."""
    truth.results.count("fresh indexes checked")
    issued = source.at(version.committed_at).visible_index
    if version.visible_index >= _MAX_INDEX:
        problem = "which not every JSON parser can represent"
    elif version.visible_index <= issued and not truth.had_clock_fault:
        problem = f"but history {source.history_id} had already issued {issued}"
    else:
        return
    message = f"{version} has the index {version.visible_index}, {problem}"
    truth.results.fail(FRESH_INDEXES, version.committed_at, "", message)
