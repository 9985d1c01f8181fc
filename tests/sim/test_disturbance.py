"""A server that lost only its own links never changes the term or the leader of the others.

Pre-vote keeps its term down, and stickiness makes the others ignore it. It may still count its leader as dead.
"""

from random import Random

from hypothesis import given
from hypothesis import strategies as st

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.server.faults.delays import Exponential, Normal, Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading
from raftsim.trace.events import ROLE, Event

NETWORKS = [
    NetworkModel(),
    NetworkModel(Normal(0.01, 0.005), loss=0.02),
    NetworkModel(Exponential(0.005), duplicate=0.1),
    NetworkModel(Uniform(0.01, 0.03), fifo=True),
]
away_s = st.one_of(st.floats(0, 0.1), st.floats(0.1, 5))
spells = st.lists(st.tuples(away_s, st.booleans(), away_s), min_size=1, max_size=6)  # (away, told so, back)


class Roles:
    """Records every change of role, with the server and its term."""

    def __init__(self) -> None:
        self.told: list[tuple[str, str, int]] = []

    def __call__(self, event: Event) -> None:
        if event.kind == ROLE:
            self.told.append((event.node, event.subject.role, event.subject.term))


@given(seed=st.integers(0, 2**16), size=st.sampled_from([3, 4, 5]), network=st.sampled_from(NETWORKS), spells=spells)
def test_isolated_follower_does_not_disrupt_cluster(
    seed: int, size: int, network: NetworkModel, spells: list[tuple[float, bool, float]]
) -> None:
    roles, rng = Roles(), Random(seed)
    limits = NodeSettings(snapshot_threshold_entries=rng.choice([3, 1000]), trailing_entries=1)
    world = World(size, seed=seed, network=network, node_settings=limits, observers=[roles])
    leader = elected(world)
    world.run(1)
    term = leading(world).term
    lonely = rng.choice([name for name in world.names if name != leader])
    roles.told.clear()
    for number, (away, refused, back) in enumerate(spells):
        world.isolate(lonely, refused=refused)
        world.submit(rng.choice(world.names), put("key", str(number)))
        world.run(away)
        world.heal()
        world.run(back)
    heal_and_verify(world)
    assert [told for told in roles.told if told[0] != lonely] == []
    assert {told[1:] for told in roles.told} <= {("follower", term), ("pre-candidate", term)}
    assert (world.leader(), leading(world).term) == (leader, term)
