"""The catalog of all mutants, keyed by ID."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from raftsim.bughunt.mutants import (
    autopilot,
    clients,
    durability,
    elections,
    liveness,
    machines,
    membership,
    reads,
    recovery,
    replication,
    snapshots,
    transfer,
)
from raftsim.bughunt.mutants.mutant import Mutant

MUTANT_MODULES: Final = (
    elections,
    liveness,
    transfer,
    replication,
    membership,
    recovery,
    durability,
    snapshots,
    machines,
    reads,
    clients,
    autopilot,
)

CATALOGUE: Final[Mapping[str, Mutant]] = {
    value.id: value for module in MUTANT_MODULES for value in vars(module).values() if isinstance(value, Mutant)
}
