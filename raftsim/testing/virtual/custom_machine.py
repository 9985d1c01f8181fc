"""Checks a custom state machine in `simulate`."""

from collections.abc import Iterator
from contextlib import contextmanager

from raftsim.base.vacuous_warning import users_location, warn_vacuous
from raftsim.check.server_errors import NoException
from raftsim.check.violation import Violation
from raftsim.scenario.model.target import InvariantBroken
from raftsim.sim.world import World
from raftsim.testing import evidence_totals


@contextmanager
def machine_checked(world: World) -> Iterator[None]:
    """Raise InvariantBroken if a custom state machine fails, instead of the timeout that the program would see."""
    if world.reference is None:
        yield
        return
    try:
        yield
        world.reference.check_hash_seeds(world.names[0])
        for note in world.reference.notes().values():
            evidence_totals.add_note(note)
        if world.reference.skipped_replay:
            warn_vacuous(world.reference.skipped_replay, users_location())
    finally:
        if world.violations:
            raise InvariantBroken(world.violations[0]) from world.error_behind(world.violations[0])
        for host in world.hosts.values():
            if host.error is not None:
                message = f"{host.name} failed: {host.error}"
                raise InvariantBroken(Violation(NoException.name, world.now, host.name, message)) from host.error
