"""Keyed draws keep their distributions, and one more request doesn't change the rest of a run."""

from random import Random

import pytest

from raftsim.bughunt.swarm.client_requests import get
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.messages import Append
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.keyed_random import SLOT_S, KeyedRandom
from raftsim.sim.timer_random import TimerRandom
from raftsim.sim.virtual_time import Timeline
from raftsim.sim.world import World
from raftsim.trace.events import DELIVER, SEND


def leaders(seed, slot_s, *, reads):
    world = World(5, seed=seed, slot_s=slot_s)
    world.run(2)
    if reads:
        world.submit(elected(world), get("key"))
    names = []
    for _ in range(3):
        world.run(2)
        names.append(elected(world))
        world.crash(names[-1])
        world.run(1)
        world.restart(names[-1])
    return names


@pytest.mark.parametrize("slot_s", [SLOT_S, None])
def test_read_only_changes_later_leaders_with_sequential_draws(slot_s):
    changed = any(leaders(seed, slot_s, reads=True) != leaders(seed, slot_s, reads=False) for seed in range(4))
    assert changed == (slot_s is None)


def test_loss_rate_is_the_configured_one():
    world = World(5, slot_s=SLOT_S, network=NetworkModel(loss=0.2))
    sent = []
    world.listeners[SEND].append(sent.append)
    world.run(60)
    assert world.network.dropped["loss"] / len(sent) == pytest.approx(0.2, abs=0.03)


def test_messages_that_are_sent_together_can_be_reordered():
    world = World(2, slot_s=SLOT_S, checkers=False)
    delivered = []
    world.listeners[DELIVER].append(delivered.append)
    for number in range(10):
        world.network.send(world.hosts["n1"], Append(-1, world.ids["n1"], world.ids["n2"], 0, 0, round=number))
    world.run(0.1)
    rounds = [event.subject.round for event in delivered if isinstance(event.subject, Append)]
    assert rounds != sorted(rounds) == list(range(10))


def test_independent_draws_do_not_affect_the_next_slot():
    draws = KeyedRandom(1)
    assert len({draws.next_at(0, "loss") for _ in range(100)}) == 100
    assert draws.next_at(SLOT_S, "loss") == KeyedRandom(1).next_at(SLOT_S, "loss")


def test_timeouts_repeat_within_a_slot_but_request_numbers_do_not():
    rng = TimerRandom("seed", KeyedRandom(1), Timeline(), "n1")
    assert rng.random() == rng.random()
    assert rng.getrandbits(48) != rng.getrandbits(48)


def test_reseeding_changes_the_current_slot():
    world = World(slot_s=SLOT_S)
    before = world.draws.at(0, "key").random()
    world.reseed("other")
    assert world.draws.at(0, "key").random() != before


def test_distributions_have_the_standard_formulas():
    class Standard(Random):
        def random(self):
            return source.random()

    source, draws, standard = KeyedRandom(1).at(0, "key"), KeyedRandom(1).at(0, "key"), Standard()
    for _ in range(5):
        assert draws.gauss(0.1, 0.3) == standard.gauss(0.1, 0.3)
        assert draws.uniform(0.1, 0.3) == standard.uniform(0.1, 0.3)
