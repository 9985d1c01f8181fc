"""Tests for long-tail latency, bandwidth limits, clogs, zones, and manually held messages."""

from collections import Counter

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.raft.messages import (
    Append,
    Message,
    Vote,
)
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Delay, Exponential, LongTail, Uniform
from raftsim.server.faults.link_model import CLOG, DROPPED, LOSS, QUEUE, SENT, THIN, NetworkModel, zoned
from raftsim.server.faults.message_match import Match
from raftsim.server.requests import OK, Outcome
from raftsim.sim.world import World
from raftsim.trace.digest import Digest
from raftsim.trace.events import DELIVER, DROP, SEND, Event
from tests.sim.scenes import follower


def link(world: World, src: str, dst: str) -> tuple[str, str]:
    return world.ids[src], world.ids[dst]


# delay


def test_cluster_tolerates_long_tail_latency() -> None:
    for seed in range(10):
        world = World(5, seed=seed, network=NetworkModel(LongTail(0.005, 0.4)))
        elected(world)
        world.run(5)
        heal_and_verify(world)


# bandwidth


def test_a_message_waits_for_earlier_ones_on_a_slow_link() -> None:
    world = World(3, seed=1)
    leader = elected(world)
    thin = follower(world)
    world.link(leader, thin, NetworkModel(bytes_per_s=100_000))
    began = world.now
    for number in range(10):
        assert world.request(leader, put("key", f"{number}" * 10_000)).kind == OK  # the other one is a majority with it
    assert world.now - began < 0.2
    last = world.status(leader)
    assert last is not None
    done = world.run_until(lambda: (world.status(thin) or {})["last_log_index"] == last["last_log_index"], 5)
    assert done
    assert 0.9 < world.now - began < 1.2  # 100,000 bytes
    assert world.network.effect_counts[link(world, leader, thin), THIN] > 10
    heal_and_verify(world)


def test_full_link_queue_drops_messages() -> None:
    world = World(3, seed=2)
    leader = elected(world)
    thin = follower(world)
    world.link(leader, thin, NetworkModel(bytes_per_s=100_000, queue_bytes=5000))
    for number in range(10):
        assert world.request(leader, put("key", f"{number}" * 10_000)).kind == OK
    assert world.network.dropped[QUEUE] > 0
    assert world.network.effect_counts[link(world, leader, thin), QUEUE] == world.network.dropped[QUEUE]
    heal_and_verify(world)


# clogs


def test_clogged_link_buffers_messages_until_cleared() -> None:
    arrived: list[tuple[str, str, float]] = []

    def observe(event: Event) -> None:
        if event.kind == DELIVER:
            arrived.append((event.subject.src, event.subject.dst, event.time))

    world = World(3, seed=3, observers=[observe])
    leader = elected(world)
    clogged = follower(world)
    world.run(1)
    arrived.clear()
    began = world.now
    world.clog(leader, clogged, 0.3)
    for number in range(5):
        assert world.request(leader, put("key", str(number))).kind == OK
    world.run(0.4)
    waited = world.network.effect_counts[link(world, leader, clogged), CLOG]
    times = [time for *way, time in arrived if tuple(way) == link(world, leader, clogged)]
    assert times[:waited] == [began + 0.3] * waited
    assert waited >= 5
    assert times[waited] > began + 0.3
    assert not world.network.clogs
    heal_and_verify(world)


def test_delayed_disconnect_does_not_close_new_connection() -> None:
    """The news waits in a clogged link. A shorter clog replaces that one, so the restarted server is met first."""
    world = World(3, seed=1)
    leader = elected(world)
    name = follower(world)
    world.clog(name, leader, 3.0)
    world.crash(name)
    world.run(0.1)
    world.clog(name, leader, 1.0)
    world.restart(name)
    world.run(5.0)
    assert world.ids[name] in world.hosts[leader].connected


def test_clog_delays_new_connections() -> None:
    """A server that is started behind a clogged link is met when it ends."""
    world = World(3, seed=4)
    leader = elected(world)
    name = follower(world)
    world.crash(name)
    world.run(1)
    world.clog(name, leader, 2.0)
    world.restart(name)
    world.run(1.9)
    assert world.ids[name] not in world.hosts[leader].connected
    world.run(0.2)
    assert world.ids[name] in world.hosts[leader].connected
    heal_and_verify(world)


# zones


def test_zone_latency_matrix() -> None:
    near, far = NetworkModel(Uniform(0.001, 0.001)), NetworkModel(Uniform(0.05, 0.05))
    links = zoned({"n1": "eu", "n2": "eu", "n3": "us"}, {("eu", "eu"): near, ("us", "eu"): far})
    assert links == {
        ("n1", "n2"): near,
        ("n2", "n1"): near,
        ("n1", "n3"): far,
        ("n3", "n1"): far,
        ("n2", "n3"): far,
        ("n3", "n2"): far,
    }
    took = []

    def observe(event: Event) -> None:
        if event.kind == SEND and event.node == "n1" and isinstance(event.subject, Vote):
            took.append((event.time, event.subject.dst))
        elif event.kind == DELIVER and isinstance(event.subject, Vote) and event.subject.src == world.ids["n1"]:
            took.append((event.time, event.node))

    world = World(3, seed=5, links=links, observers=[observe])
    assert world.run_until(lambda: any(name in {"n2", "n3"} for _, name in took), 30)
    world.run(1)
    first = {name: time for time, name in reversed(took)}
    assert first["n2"] - first[world.ids["n2"]] == pytest.approx(0.001)
    assert first["n3"] - first[world.ids["n3"]] == pytest.approx(0.05)
    world.link("n1", "n3", NetworkModel(loss=1.0))
    world.link("n1", "n3", None)
    assert world.network.models[link(world, "n1", "n3")] is far
    assert world.network.effect_counts[link(world, "n1", "n3"), SENT] > 0
    heal_and_verify(world)


# holds


def test_hold_captures_only_matching_messages() -> None:
    world = World(3, seed=6, settings=Settings(check_quorum=False))
    leader = elected(world)
    world.run(1)
    name = follower(world)
    hold = world.hold(Match(kinds={"append"}, dst={world.ids[name]}))
    before = world.status(name)
    for number in range(3):
        assert world.request(leader, put("key", str(number))).kind == OK
    world.run(2)
    status = world.status(name)
    assert before is not None
    assert status is not None
    assert status["last_log_index"] == before["last_log_index"]
    assert status["term"] == before["term"]  # heartbeats arrive
    assert hold.caught == len(hold.held) > 0
    assert hold.deliver() == hold.caught
    assert world.network.holds == []
    heal_and_verify(world)


def test_held_messages_can_be_delivered_dropped_or_duplicated() -> None:
    seen: list[Event] = []
    world = World(3, seed=7, observers=[lambda event: seen.append(event) if event.kind in (DELIVER, DROP) else None])
    leader = elected(world)
    world.run(1)
    name = follower(world)
    hold = world.hold(Match(src={world.ids[leader]}, dst={world.ids[name]}), limit=3)
    assert world.run_until(lambda: len(hold.held) == 3, 2)
    first, second, third = (message for _, message in hold.held)
    seen.clear()
    assert hold.deliver(1, newest=True) == 1
    assert hold.duplicate(1) == 1
    assert hold.drop(1) == 1
    assert hold.deliver(5) == 1
    world.run(0.0)
    assert [(event.kind, event.subject) for event in seen if event.node == name][:4] == [
        (DROP, (first, DROPPED)),
        (DELIVER, third),
        (DELIVER, first),
        (DELIVER, second),
    ]
    world.run(1)
    assert hold.caught == 3  # no more than its limit
    assert world.network.dropped[DROPPED] == 1
    heal_and_verify(world)


def test_released_messages_ignore_cuts_but_not_a_crash() -> None:
    world = World(3, seed=8)
    leader = elected(world)
    world.run(1)
    name = follower(world)
    hold = world.hold(Match(kinds={"heartbeat"}, dst={world.ids[name]}), limit=2)
    assert world.run_until(lambda: len(hold.held) == 2, 2)
    world.isolate(name)
    delivered = world.network.delivered
    hold.deliver(1)
    world.run(0.0)
    assert world.network.delivered == delivered + 1
    world.crash(name)
    hold.deliver()
    world.run(0.0)
    assert world.network.delivered == delivered + 1
    assert world.leader() == leader
    heal_and_verify(world)


def test_network_faults_are_deterministic() -> None:
    def digest() -> str:
        told = Digest()
        links = {("n1", "n2"): NetworkModel(LongTail(0.002, 0.1), bytes_per_s=20_000, queue_bytes=2000)}
        world = World(3, seed=9, links=links, observers=[told])
        elected(world)
        hold = world.hold(Match(kinds={"append-reply", "vote"}), limit=7)
        for number in range(20):
            world.submit(world.names[number % 3], put("key", str(number) * 200))
            world.clog("n2", "n3", 0.2)
            world.run(0.3)
        hold.deliver()
        world.run(1)
        return told.hexdigest()

    assert digest() == digest()


def test_fast_path_matches_link_model() -> None:
    """Overriding any link's model, even with an equal model, disables the fast path for all messages."""
    model = NetworkModel(LongTail(0.002, 0.1), loss=0.05)

    def digest(links: dict[tuple[str, str], NetworkModel]) -> str:
        told = Digest()
        world = World(3, seed=9, network=model, links=links, observers=[told])
        elected(world)
        world.submit("n1", put("key", "value"))
        world.run(2)
        assert world.network.dropped[LOSS] > 0
        return told.hexdigest()

    assert digest({}) == digest({("n1", "n2"): model})


# A network that reorders, with a leader that pipelines: overtaken Appends are sent again once, not many times.

WAITING = 100
APPENDS = 10_000  # three times as many were sent, within a quarter of a second


@pytest.mark.parametrize("delay", [Exponential(0.05), Exponential(0.005), Uniform(0.0005, 0.002)], ids=str)
def test_reordering_does_not_cause_retransmission_storm(delay: Delay) -> None:
    sent = 0

    def count(event: Event) -> None:
        nonlocal sent
        sent += event.kind == SEND and isinstance(event.subject, Append)

    settings = Settings(max_append_entries=1, max_inflight_appends=64).scaled(0.2)
    network = NetworkModel(delay, loss=0.02, duplicate=0.1)
    world = World(3, seed=1, network=network, settings=settings, observers=[count])
    world.run(0.5)
    leader, kinds = elected(world), Counter[str]()

    def done(outcome: Outcome) -> None:
        kinds[outcome.kind] += 1

    sent = 0
    for number in range(WAITING):
        world.submit(leader, put(f"key{number}", "value"), done)
    assert world.run_until(lambda: kinds.total() == WAITING, 20)
    assert kinds == {OK: WAITING}
    assert sent < APPENDS


# order, and the model of one link


@pytest.mark.parametrize("fifo", [True, False])
def test_only_fifo_network_preserves_order(fifo: bool) -> None:
    sent: dict[tuple[str, str], list[int]] = {}
    overtaken = []

    def watch(event: Event) -> None:
        message = event.subject
        if event.kind == SEND:
            sent.setdefault((message.src, message.dst), []).append(id(message))
            kept.append(message)
        elif event.kind == DELIVER and isinstance(message, Message):  # A probe has no send event.
            queue = sent[message.src, message.dst]
            overtaken.append(queue.index(id(message)) > 0)
            queue.remove(id(message))

    kept: list[object] = []  # so that no id is used twice
    world = World(3, seed=1, network=NetworkModel(Exponential(0.2), fifo=fifo), observers=[watch])
    world.run(60)
    assert any(overtaken) is not fifo


def test_link_model_can_be_overridden() -> None:
    world = World(3, seed=1)
    world.link("n1", "n2", NetworkModel(loss=1))
    world.run(3)
    lost = world.network.dropped["loss"]
    assert lost > 0
    world.link("n1", "n2", None)
    world.run(3)
    assert world.network.dropped["loss"] == lost
