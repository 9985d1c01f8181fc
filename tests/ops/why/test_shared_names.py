"""`why` warns about running servers that share a name, but doesn't treat that as a fault."""

from dataclasses import replace

import pytest

from raftsim.cli.printing.why_output import format_diagnosis
from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.sim.world import World
from tests.ops.why.simulated import survey_of


def cloned(value, original, clone):
    """Return a survey, or any part of one, in which the server `clone` has the name of `original`."""
    if isinstance(value, tuple):
        return tuple(cloned(item, original, clone) for item in value)
    if fields := getattr(value, "__dataclass_fields__", None):
        return replace(value, **{name: cloned(getattr(value, name), original, clone) for name in fields})
    return f"{original}.global" if value == f"{clone}.global" else value


@pytest.mark.parametrize(("clone_is_up", "health"), [(True, Health.HEALTHY), (False, Health.DEGRADED)])
def test_only_running_servers_get_a_warning(clone_is_up, health):
    world = World(3, seed=1)
    world.run(5)
    leader = world.leader()
    clone = next(name for name in world.hosts if name != leader)
    if not clone_is_up:
        world.crash(clone)
    diagnosis = diagnose(cloned(survey_of(world, leader), leader, clone))
    assert diagnosis.health is health
    assert (f"share the name {leader}.global" in " ".join(format_diagnosis(diagnosis).split())) is clone_is_up
