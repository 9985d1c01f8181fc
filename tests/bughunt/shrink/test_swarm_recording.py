"""A swarm's repair doesn't end a clog, so neither may the `heal` step that stands for it."""

from raftsim.bughunt.shrink.swarm_recording import _Recorder
from raftsim.faults.kinds.links import ClogLinks, Cut, Isolate
from raftsim.sim.world import World


def test_recorded_heal_keeps_the_swarms_clogs():
    recorder = _Recorder()
    world = recorder.world = World(3, seed=1)
    world.faults.observer = recorder.observe_fault
    for _ in range(2):
        world.faults.inject(Isolate("n1"))
        world.faults.repair(Cut)
        world.faults.inject_untracked(ClogLinks(frozenset([("n2", "n3")]), 5.0, may_shorten=True))
    assert [step for step in recorder.steps if "heal" in step] == [{"heal": "all"}, {"heal": "all", "keep_clogs": True}]
