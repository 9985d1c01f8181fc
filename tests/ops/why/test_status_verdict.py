"""The headline of a cluster, for outages in virtual time."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from itertools import permutations
from typing import Any

import pytest
from raftsim.ops.why.status_facts import DEAD, MUTE, PAUSED, Facts, LocalProcesses, facts_of_all
from raftsim.ops.why.status_verdict import Verdict, verdict

from raftsim.agent import process
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.raft.change_ops import LEARNER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, ContactServers, RemovePeer
from raftsim.sim.world import World
from tests.ops.why.situations import SITUATIONS, situation
from tests.sim.scenes import change

LOST = "if their disks are lost: raftsim guide lost-quorum"
GONE = "if it is gone: raftsim operator raft remove-peer -peer-address=127.0.0.1:4657"
ADD = "Add it from a member: raftsim operator raft add-peer -peer-address="
PROMOTE = "n4 has no vote. Give it one: raftsim operator raft promote-peer -peer-address="
YET = "No leader yet, 3 of 3 run."
THEN = "then see: raftsim why leader"
MORE = "if that is not enough: raftsim guide lost-quorum"
HANGS = "for more than a second: the disk or the network may hang. See: raftsim why n2"


def served(nodes: int) -> World:
    """A cluster that n1 leads."""
    world = World(nodes, seed=1)
    world.start_pings()
    assert elected(world) == "n1"
    world.run(2)
    return world


def look(world: World, asked: str, local: LocalProcesses | None = None) -> Facts:
    """The facts that `raftsim why` has from this server: the status of its leader, if it answers, or its own."""
    own: Any = world.status(asked)
    leader = world.name_of(own["leader"]) if own["leader"] else asked
    status = world.status(leader) if leader in world.alive else None
    return Facts(own if status is None or status["role"] != "leader" else status, None, own, local or LocalProcesses())


def seen(world: World, asked: str, local: LocalProcesses | None = None) -> Verdict:
    """The verdict after a second, or when the state is more than a passing one."""
    before = look(world, asked, local).status
    world.run(1)
    for _ in range(40):
        found = verdict(replace(look(world, asked, local), before=before))
        if found.settled:
            break
        world.run(0.1)
    return found


def crash(*names: str) -> Callable[[World], None]:
    def act(world: World) -> None:
        for name in names:
            world.crash(name)

    return act


def wipe(*names: str) -> Callable[[World], None]:
    def act(world: World) -> None:
        for name in names:
            world.wipe(name)
        for name in names:
            world.restart(name)

    return act


def wipe_one_and_lose_one(world: World) -> None:
    world.crash("n3")
    wipe("n2")(world)


def cut_from_the_leader(world: World) -> None:
    world.cut("n1", "n2")
    world.cut("n2", "n1")


def hang(*names: str) -> Callable[[World], None]:
    """The disks of these servers hang, and all get something to write."""

    def act(world: World) -> None:
        for name in names:
            world.disk(name).stall()
        world.submit("n1", put("a", "b"))

    return act


def remove(world: World) -> None:
    world.ask("n1", RemovePeer(id=world.ids["n2"]))


def add(world: World) -> None:
    world.add("n4")


def add_without_vote(world: World) -> None:
    world.add("n4")
    change(world, n4=LEARNER)


OUTAGES: dict[str, tuple[int, Callable[[World], object], str, str]] = {  # servers, fault, server that is asked, verdict
    "none": (3, lambda _: None, "n2", "n1 leads, 3 of 3 run. Nothing is wrong; 1 more may fail."),
    "a single server": (
        1, lambda _: None, "n1", "n1 leads, 1 of 1 runs. Nothing is wrong; the next failure stops the cluster.",
    ),
    "one of three": (
        3, crash("n2"), "n1",
        f"n1 leads, 2 of 3 answer. Without n2, the next failure stops the cluster. Start n2; {GONE}",
    ),
    "one of five": (
        5, crash("n2"), "n3", f"n1 leads, 4 of 5 answer. Without n2, 1 more may fail. Start n2; {GONE}",
    ),
    "two of five": (
        5, crash("n2", "n3"), "n1",
        "n1 leads, 3 of 5 answer. Without n2 and n3, the next failure stops the cluster. Start n2 and n3; "
        + GONE.replace("it is", "they are"),
    ),
    "two of three": (
        3, crash("n2", "n3"), "n1", f"No leader: 1 of 3 answers, 2 needed. Start n2 or n3; {LOST}",
    ),
    "three of five": (
        5, crash("n2", "n3", "n4"), "n1",
        f"No leader: 2 of 5 answer, 3 needed. Start n2, n3 or n4; {LOST}",
    ),
    "four of five": (
        5, crash("n2", "n3", "n4", "n5"), "n1",
        f"No leader: 1 of 5 answers, 3 needed. Start 2 of n2, n3, n4 and n5; {LOST}",
    ),
    "one of two": (2, crash("n2"), "n1", f"No leader: 1 of 2 answers, 2 needed. Start n2; {LOST}"),
    "the leader": (
        3, crash("n1"), "n2",
        "n2 leads, 2 of 3 answer. Without n1, the next failure stops the cluster. Start n1; "
        + GONE.replace("57", "47"),
    ),
    "the leader is isolated": (
        3, lambda world: world.isolate("n1"), "n1",
        f"No leader: 1 of 3 answers, 2 needed. Start n2 or n3; {LOST}",
    ),
    "even halves": (
        4, lambda world: world.partition([["n1", "n2"], ["n3", "n4"]]), "n1",
        f"No leader: 2 of 4 answer, 3 needed. Start n3 or n4; {LOST}",
    ),
    "frozen": (
        3, lambda world: world.pause("n2"), "n1",
        f"n1 leads, 2 of 3 answer. Without n2, the next failure stops the cluster. Start n2; {GONE}",
    ),
    "a majority without data": (
        3, wipe("n2", "n3"), "n1",
        f"{YET} n2 and n3 came back without data, and so without a vote. Write a peers.json: raftsim guide lost-quorum",
    ),
    "one of that majority": (
        3, wipe("n2", "n3"), "n2",
        f"{YET} n2 came back without data, so it has no vote. If a majority did: raftsim guide lost-quorum",
    ),
    "one without data, one dead": (
        3, wipe_one_and_lose_one, "n1",
        f"No leader yet, 2 of 3 answer. n2 came back without data, and so without a vote. Start n3; {MORE}",
    ),
    "a follower without its leader": (
        3, cut_from_the_leader, "n2",
        f"n2 does not hear the leader, but n3 hears it. Look at the network between n2 and n1, {THEN}",
    ),
    "a disk hangs": (
        3, hang("n2"), "n1",
        f"n1 leads, 3 of 3 run. n2 runs, but has not answered n1 {HANGS}",
    ),
    "two disks hang": (
        3, hang("n2", "n3"), "n1",
        f"{YET} n2 and n3 gave no answer to a request for votes: the disk may hang. Look again, {THEN}",
    ),
    "removed": (3, remove, "n2", f"n2 is no member of the cluster: it was removed. {ADD}127.0.0.1:4657"),
    "not added yet": (
        3, add, "n4", "n4 belongs to no cluster yet. Join it from a member: raftsim server join 127.0.0.1:4677",
    ),
    "without a vote": (
        3, add_without_vote, "n4",
        f"n1 leads, 3 of 3 voters run. {PROMOTE}127.0.0.1:4677",
    ),
}  # fmt: skip


@pytest.mark.parametrize(("nodes", "fault", "asked", "text"), OUTAGES.values(), ids=OUTAGES)
def test_the_cause_and_the_next_command(nodes: int, fault: Callable[[World], object], asked: str, text: str) -> None:
    world = served(nodes)
    fault(world)
    world.run(2)
    found = seen(world, asked)
    assert (found.text, found.ok) == (text, "Nothing is wrong" in text)


def test_a_new_cluster_waits_for_its_first_servers() -> None:
    world = World(3, seed=1, founded=False)
    world.start_pings()
    world.crash("n3")
    world.run(5)
    assert seen(world, "n1").text == "No leader yet: found 2 of 3 servers; n3 is missing. Start n3"
    world.crash("n2")
    world.run(5)
    alone = "No leader yet: found 1 of 3 servers; n2 and n3 are missing. Start n2 and n3"
    assert seen(world, "n1").text == alone


@pytest.mark.parametrize(
    ("states", "back"),
    [
        ((DEAD, DEAD), "Start n2 or n3: raftsim cluster node restart n2 -name=x"),
        (
            (PAUSED, DEAD),
            "Start n3: raftsim cluster node restart n3 -name=x; n2 is paused: raftsim cluster node resume n2 -name=x",
        ),
        (
            ("running", "running"),
            "n2 and n3 run, but no message passes between them and n1: raftsim cluster heal -name=x",
        ),
        ((PAUSED, PAUSED), "n2 and n3 are paused: raftsim cluster node resume n2 -name=x"),
    ],
)
def test_the_processes_of_a_local_cluster_are_known(states: tuple[str, str], back: str) -> None:
    world = served(3)
    world.isolate("n1")
    world.run(4)
    verb = "runs" if states == (DEAD, DEAD) else "answers"
    names = {id: name for name, id in world.ids.items()}
    local = LocalProcesses(dict(zip((world.ids["n2"], world.ids["n3"]), states, strict=True)), " -name=x", names)
    lost = f"; {LOST}" if DEAD in states else ""
    assert seen(world, "n1", local).text == f"No leader: 1 of 3 {verb}, 2 needed. {back}{lost}"


def test_a_constrained_election_waits_for_links() -> None:
    """The only server that reaches a majority lacks entries, and the servers that have them reach nobody else."""
    world = served(5)
    world.cut("n1", "n2")
    assert world.ask("n1", put("a", "b")).kind == OK
    world.crash("n1")
    world.heal()
    for src, dst in permutations(("n3", "n4", "n5"), 2):
        world.cut(src, dst)
    world.run(20)
    assert world.leader() is None
    text = "No leader yet, 4 of 5 answer. n3, n4 and n5 have entries that n2 lacks, but no majority hears them. "
    assert seen(world, "n2").text == f"{text}Repair the links between n3, n4 and n5"


def test_servers_that_all_moved_are_told_of_each_other() -> None:
    """The commands of the verdicts, one after another, bring the whole cluster back."""
    world = World(3, seed=1, raft_protocol=3)
    world.start_pings()
    elected(world)
    for name in world.names:
        world.crash(name)
    for name in world.names:
        world.readdress(name, told=False)
    world.run(4)
    places = {host.id: (f"http://{name}", host.info.address) for name, host in world.hosts.items()}
    names = {id: name for name, id in world.ids.items()}
    local = LocalProcesses(dict.fromkeys(places, "running"), "", names, {}, places)
    texts = []
    while not (found := seen(world, "n1", local)).ok:
        texts.append(found.text)
        name, address = found.text.rpartition(" raftsim server join -address=http://")[2].split()
        assert world.ask(name, ContactServers((address,))).value == {"joined": 1, "errors": []}
        world.run(5)
    first, second = texts
    assert " n2 and n3 run at new addresses, and do not know that of n1: " in first
    assert " n3 runs at a new address, and does not know that of " in second


def test_a_paused_server_is_not_said_to_be_gone() -> None:
    world = served(3)
    world.pause("n2")
    world.run(4)
    local = LocalProcesses({world.ids["n2"]: PAUSED}, "", {world.ids["n2"]: "n2"})
    assert seen(world, "n1", local).text.endswith(" n2 is paused: raftsim cluster node resume n2")


def test_a_server_that_accepts_connections_and_answers_nothing() -> None:
    world = served(3)
    world.pause("n2")
    world.run(4)
    found = seen(world, "n1", LocalProcesses({world.ids["n2"]: MUTE}))
    assert found.text.endswith(" n2 runs, but does not answer: continue or restart its process")
    found = seen(world, "n1", LocalProcesses({world.ids["n2"]: DEAD}))
    assert "Start n2, whose log has the reason of the stop; if it is gone: " in found.text
    found = seen(world, "n1", LocalProcesses({world.ids["n2"]: "running"}))
    assert found.text.endswith("no message passes between it and n1. Look at the network between them")


def test_a_server_that_the_autopilot_will_promote() -> None:
    world = World(3, seed=1, node_settings=NodeSettings(autopilot=True))
    world.start_pings()
    assert elected(world) == "n1"
    add_without_vote(world)
    world.run(3)
    found = verdict(look(world, "n4"))
    assert found.ok
    due = "n4 has no vote yet. The autopilot will promote it: it has been healthy for "
    assert due in found.text
    elsewhere = verdict(look(world, "n1"))
    assert elsewhere.ok
    assert f"Nothing is wrong; 1 more may fail. {due}" in elsewhere.text
    world.run(15)
    assert "Nothing is wrong" in verdict(look(world, "n4")).text


def test_entries_that_wait_are_an_alarm_after_a_second_only() -> None:
    world = served(3)
    facts = look(world, "n1")
    before = {**facts.status, "last_log_index": facts.status["commit_index"] + 1}
    waits = {"first": 3, "last": 3, "missing": [world.ids["n2"], world.ids["n3"]]}
    status = {**before, "why": {**before["why"], "uncommitted": waits}}
    assert verdict(replace(facts, status=status)).ok
    found = verdict(replace(facts, status=status, before=before))
    assert found.text.endswith("Writes wait for the disk or the network of n2 and n3. See: raftsim why commit")
    late = [{**one, "match_index": 1} for one in before["followers"]]
    found = verdict(replace(facts, status={**facts.status, "followers": late}, before=facts.status))
    assert found.text == "n1 leads, 3 of 3 run. n2 and n3 lag more than a second behind the leader. See: raftsim why n2"


def test_a_voter_that_answers_late_is_named() -> None:
    world = served(3)
    facts = look(world, "n1")
    followers = facts.status["followers"]
    late = [{**one, "last_contact_s": 3.0 * (one["id"] == world.ids["n2"])} for one in followers]
    status = {**facts.status, "followers": late}
    assert verdict(replace(facts, status=status, before=facts.status)).ok  # once is no alarm
    found = verdict(replace(facts, status=status, before=status))
    assert found.text == f"n1 leads, 3 of 3 run. n2 runs, but has not answered n1 {HANGS}"


def test_a_cluster_under_load_raises_no_alarm() -> None:
    world = served(3)
    seconds: list[Facts] = []
    for number in range(60):
        world.submit("n1", put(f"a/{number}", "b"))
        world.run(0.001)
        seconds.append(look(world, "n3"))
        world.run(0.049)
    assert any(facts.status["why"]["uncommitted"] for facts in seconds)
    for before, facts in zip(seconds, seconds[20:], strict=False):
        assert verdict(facts).ok
        assert verdict(replace(facts, before=before.status)).ok


def test_protocol_3_names_servers_by_their_ids() -> None:
    world = served(3)
    world.crash("n2")
    world.run(4)
    facts = look(world, "n1")
    found = verdict(replace(facts, status={**facts.status, "raft_protocol": 3}))
    assert found.text.endswith(f"remove-peer -peer-id={world.ids['n2']}")


# The first sentence of `raftsim why`, when it knows all servers of a local cluster. browser/test_headline.py has the
# same table.


@pytest.mark.parametrize("row", SITUATIONS, ids=lambda row: row["says"])
def test_the_first_sentence_is_the_headline(row: dict[str, Any]) -> None:
    world = situation(row["servers"], row["steps"])
    awake = [name for name in world.alive if not world.hosts[name].paused]
    answers: list[Any] = [world.status(name) for name in awake]
    states = {
        name: process.DEAD if name not in world.alive else process.RUNNING if name in awake else process.PAUSED
        for name in world.names
    }
    local = LocalProcesses({world.ids[name]: state for name, state in states.items()})
    assert verdict(facts_of_all(answers, None, local)).text.startswith(f"{row['says']}. ")
