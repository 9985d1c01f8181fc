"""The catalog of all mutants, keyed by ID."""

from collections.abc import Mapping
from typing import Final

from raftsim.bughunt.mutants import (
    agent_environment,
    agent_lifecycle,
    autopilot,
    clients,
    durability,
    elections,
    leader_rules,
    liveness,
    locks,
    machines,
    membership,
    reads,
    recovery,
    replication,
    server_rules,
    snapshots,
    transfer,
)
from raftsim.bughunt.mutants.mutant import Mutant

PROTOCOL_MODULES: Final = (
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
    locks,
    autopilot,
    server_rules,
    leader_rules,
)
MUTANT_MODULES: Final = (*PROTOCOL_MODULES, agent_lifecycle, agent_environment)

CATALOGUE: Final[Mapping[str, Mutant]] = {
    value.id: value for module in MUTANT_MODULES for value in vars(module).values() if isinstance(value, Mutant)
}
