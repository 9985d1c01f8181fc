"""Diagnose outages of a simulated raftsim cluster."""

import shlex
from collections.abc import Callable
from dataclasses import replace
from itertools import permutations
from typing import Any

import pytest

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.cli.printing.why_output import format_diagnosis
from raftsim.ops.why.diagnosis import Diagnosis, Health, diagnose
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.verdict import headline
from raftsim.ops.why.watch import dump_survey
from raftsim.products.observation import Observation, Round, Survey, host_in
from raftsim.products.raftsim.observe import observation_of
from raftsim.raft.log import Restored
from raftsim.raft.roles import LEARNER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, ContactServers, RemovePeer
from raftsim.sim.world import World
from tests.ops.why.simulated import Access, diagnosed, observe, survey_of
from tests.ops.why.situations import SITUATIONS, situation
from tests.products.survey_json import load_survey
from tests.sim.scenes import change

REMOVE = "raftsim operator raft remove-peer -address=http://n1 -peer-address=127.0.0.1:46"
GUIDE = "raftsim guide recover-from-quorum-loss"


def running_cluster(nodes: int) -> World:
    """Return a cluster whose leader is n1."""
    world = World(nodes, seed=1)
    world.start_pings()
    assert elected(world) == "n1"
    world.run(2)
    return world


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
    """Stall these servers' disks, and submit a write."""

    def act(world: World) -> None:
        for name in names:
            world.disk(name).stall()
        world.submit("n1", put("a", "b"))

    return act


def remove(world: World) -> None:
    world.request("n1", RemovePeer(id=world.ids["n2"]))


def add(world: World) -> None:
    world.add("n4")


def add_without_vote(world: World) -> None:
    world.add("n4")
    change(world, n4=LEARNER)


def outline(diagnosis: Diagnosis) -> list[str]:
    """Return each finding's class, followed by the names of its servers."""
    names = diagnosis.case.display_names
    return [
        " ".join([finding.cause, *sorted(map(names.__getitem__, finding.servers))]) for finding in diagnosis.findings
    ]


def commands(diagnosis: Diagnosis) -> list[str]:
    steps = [*diagnosis.repair.steps, *diagnosis.repair.fallbacks, *diagnosis.advice]
    return [step.command for step in steps if step.command]


ONE_LEFT = "No leader: quorum lost (1/3 servers up, 2 required)"
ONE_MISSING = "Degraded: leader n1, 2/3 servers reachable, no fault tolerance"
LEADERLESS = "No leader: 3/3 servers up, but writes are failing"
# The number of servers, the fault, the given server, the headline, the findings, and text that must appear.
OUTAGES: dict[str, tuple[int, Callable[[World], object], str, str, list[str], str]] = {
    "none": (3, lambda _: None, "n2", "Healthy: leader n1, 3/3 servers up, tolerates 1 failure", [], ""),
    "a single server": (1, lambda _: None, "n1", "Healthy: leader n1, 1/1 servers up, no fault tolerance", [], ""),
    "one of three": (
        3, crash("n2"), "n1", "Degraded: leader n1, 2/3 servers up, no fault tolerance", ["down n2"], f"{REMOVE}57",
    ),
    "one of five": (
        5, crash("n2"), "n3", "Degraded: leader n1, 4/5 servers up, tolerates 1 failure", ["down n2"], f"{REMOVE}57",
    ),
    "two of five": (
        5, crash("n2", "n3"), "n1", "Degraded: leader n1, 3/5 servers up, no fault tolerance",
        ["down n2", "down n3"], f"{REMOVE}67",
    ),
    "two of three": (3, crash("n2", "n3"), "n1", ONE_LEFT, ["no-quorum n2 n3", "down n2", "down n3"], "2. Start n3"),
    "three of five": (
        5, crash("n2", "n3", "n4"), "n1", "No leader: quorum lost (2/5 servers up, 3 required)",
        ["no-quorum n2 n3 n4", "down n2", "down n3", "down n4"], "3. Start n4",
    ),
    "four of five": (
        5, crash("n2", "n3", "n4", "n5"), "n1", "No leader: quorum lost (1/5 servers up, 3 required)",
        ["no-quorum n2 n3 n4 n5", "down n2", "down n3", "down n4", "down n5"], "4. Start n5",
    ),
    "one of two": (
        2, crash("n2"), "n1", "No leader: quorum lost (1/2 servers up, 2 required)", ["no-quorum n2", "down n2"], GUIDE,
    ),
    "the leader": (
        3, crash("n1"), "n2", "Degraded: leader n2, 2/3 servers up, no fault tolerance", ["down n1"],
        f"{REMOVE}47".replace("n1", "n2"),
    ),
    "the leader is isolated": (
        3, lambda world: world.isolate("n1"), "n1", ONE_MISSING.replace("n1", "n2"), ["network n1"], "between n1",
    ),
    "even halves": (
        4, lambda world: world.partition([["n1", "n2"], ["n3", "n4"]]), "n1",
        "No leader: 4/4 servers up, but writes are failing", ["no-leader"], "Check the network",
    ),
    "paused": (3, lambda world: world.pause("n2"), "n1", ONE_MISSING, ["paused n2"], "Resume or restart n2"),
    "a majority without data": (3, wipe("n2", "n3"), "n1", LEADERLESS, ["data n2 n3", "no-leader"], "peers.json"),
    "one of that majority": (3, wipe("n2", "n3"), "n2", LEADERLESS, ["data n2 n3", "no-leader"], "only n1"),
    "one without data, one down": (
        3, wipe_one_and_lose_one, "n1", "No leader: 2/3 servers up, but writes are failing",
        ["data n2", "down n3", "no-leader"], "1. Start n3",
    ),
    "a follower without its leader": (3, cut_from_the_leader, "n2", ONE_MISSING, ["network n2"], "between n1 and n2"),
    "a disk hangs": (
        3, hang("n2"), "n1", "Degraded: leader n1, 3/3 servers up, no fault tolerance", ["disk n2"], "may be stuck",
    ),
    "two disks hang": (3, hang("n2", "n3"), "n1", LEADERLESS, ["disk", "no-leader"], "why -address=http://n1 leader"),
    "removed": (
        3, remove, "n2", "Healthy: leader n1, 2/2 servers up, no fault tolerance", [], "export NOMAD_ADDR=http://n1",
    ),
    "not added yet": (
        3, add, "n4", "Degraded: leader n1, 3/3 servers up, tolerates 1 failure", ["uninitialized n4"],
        "raftsim server join -address=http://n1 127.0.0.1:4677",
    ),
    "a non-voter": (
        3, add_without_vote, "n4", "Healthy: leader n1, 3/3 voters up, tolerates 1 failure", [],
        "raftsim operator raft promote-peer -address=http://n1 -peer-address=127.0.0.1:4677",
    ),
}  # fmt: skip


@pytest.mark.parametrize(("nodes", "fault", "given", "verdict", "findings", "text"), OUTAGES.values(), ids=OUTAGES)
def test_outage_diagnosis_and_advice(
    nodes: int, fault: Callable[[World], object], given: str, verdict: str, findings: list[str], text: str
) -> None:
    world = running_cluster(nodes)
    fault(world)
    world.run(2)
    survey = survey_of(world, given)
    diagnosis = diagnose(survey)
    assert (headline(diagnosis), outline(diagnosis)) == (verdict, findings)
    assert text in format_diagnosis(diagnosis)
    assert load_survey(dump_survey(survey)) == survey


def test_single_leaderless_view_is_inconclusive() -> None:
    world = running_cluster(3)
    world.isolate("n1")
    diagnosis = diagnosed(world, "n1", "given")
    assert (headline(diagnosis), outline(diagnosis)) == ("Unknown, as seen from http://n1", ["no-leader"])


def test_rejected_votes_identify_disconnected_follower() -> None:
    world = running_cluster(3)
    cut_from_the_leader(world)
    assert "n2 isn't in contact with the leader, unlike n3." in format_diagnosis(diagnosed(world, "n2", "given"))


@pytest.mark.parametrize("access", ["given", "network"])
def test_wiped_voter_adds_no_tolerance_before_the_leader_demotes_it(access: Access) -> None:
    world = running_cluster(3)
    leader = world.leader()
    wiped = next(name for name in world.names if name != leader)
    world.crash(wiped)
    world.hosts[wiped].wipe(Restored(incarnation=7))  # an agent joins with an empty log
    world.restart(wiped)
    world.run(0.3)
    assert world.status(wiped)["why"]["memory"]["lost_since_met_by"]
    diagnosis = diagnosed(world, leader, access, rounds=2)
    assert not diagnosis.tolerance
    assert f"{wiped} came back without data" in format_diagnosis(diagnosis)


def test_new_cluster_waits_for_its_initial_servers() -> None:
    world = World(3, seed=1, founded=False)
    world.start_pings()
    world.crash("n3")
    text = format_diagnosis(diagnosed(world, "n1", "given"))
    assert "found 2 of 3 servers; n3 is missing." in text
    assert "1. Check that n3 is running" in text
    world.crash("n2")
    assert "n2 and n3 are missing." in format_diagnosis(diagnosed(world, "n1", "given"))


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        (("crash", "crash"), ["node restart n2", "node restart n3", GUIDE]),
        (("pause", "crash"), ["node resume n2", "node restart n3"]),
        (("pause", "pause"), ["node resume n2", "node resume n3"]),
        (("isolate", "isolate"), ["heal"]),
    ],
)
def test_local_cluster_advice_uses_cluster_commands(faults: tuple[str, str], expected: list[str]) -> None:
    world = running_cluster(3)
    for fault, name in zip(faults, ("n2", "n3"), strict=True):
        getattr(world, fault)(name)
    printed = commands(diagnosed(world, "n1", "local"))
    assert printed == [command if command == GUIDE else f"raftsim cluster {command} -name=x" for command in expected]


def test_hung_local_server_is_restarted_because_it_cannot_be_resumed() -> None:
    world = running_cluster(3)
    world.pause("n2")
    survey = survey_of(world, "n1", "local")
    survey = replace(survey, processes=tuple(replace(process, paused=False) for process in survey.processes))
    assert commands(diagnose(survey)) == ["raftsim cluster node restart n2 -name=x"]


def test_constrained_election_reports_missing_entries() -> None:
    """The only server that reaches a majority lacks entries, and the servers that have them reach no others."""
    world = running_cluster(5)
    world.cut("n1", "n2")
    assert world.request("n1", put("a", "b")).kind == OK
    world.crash("n1")
    world.heal()
    for source, target in permutations(("n3", "n4", "n5"), 2):
        world.cut(source, target)
    world.run(20)
    assert world.leader() is None
    text = format_diagnosis(diagnosed(world, "n2"))
    assert "missing entries from n3, n4, and n5" in text


def test_printed_commands_reconnect_servers_that_all_moved() -> None:
    world = World(3, seed=1, raft_protocol=3)
    world.start_pings()
    elected(world)
    for name in world.names:
        world.crash(name)
    for name in world.names:
        world.readdress(name, knows_peers=False)
    for _ in range(2):
        joins = [command for command in commands(diagnosed(world, "n1", "local")) if "server join" in command]
        *_, flag, address = shlex.split(joins[0])
        assert world.request(flag.removeprefix("-address=http://"), ContactServers((address,))).value["joined"] == 1
    assert diagnosed(world, "n1", "local").health is Health.HEALTHY


@pytest.mark.parametrize("access", ["network", "local"])
def test_paused_server_is_never_removed(access: Any) -> None:
    world = running_cluster(3)
    world.pause("n2")
    assert not any(step.destructive for finding in diagnosed(world, "n1", access).findings for step in finding.steps)


def test_pending_autopilot_promotion_is_healthy() -> None:
    world = World(3, seed=1, node_settings=NodeSettings(autopilot=True))
    world.start_pings()
    assert elected(world) == "n1"
    add_without_vote(world)
    world.run(3)
    for given in ("n4", "n1"):
        diagnosis = diagnosed(world, given, rounds=4)
        assert diagnosis.health is Health.HEALTHY
        assert "n4 is a non-voter. Autopilot will promote it later: " in format_diagnosis(diagnosis)
    world.run(15)
    assert format_diagnosis(diagnosed(world, "n4")) == "Healthy: leader n1, 4/4 servers up, tolerates 1 failure"


def from_statuses(*statuses: dict[str, Any]) -> Diagnosis:
    """Diagnose a leader's statuses, which are one second apart. Every member passes its probes."""
    passed = {"lost": 0, "age_s": 0.1, "sync_s": 0.001, "waiting_s": 0.0, "error": ""}
    results = [{"id": server["id"], **passed} for server in statuses[0]["configuration"]["servers"]]
    probes = {"limit_s": 0.5, "burst": 16, "too_old": [], "servers": results}
    statuses = tuple(status | {"why": status["why"] | {"probes": probes}} for status in statuses)
    observations = [replace(observation_of("http://n1", status), at_s=1.0 + n) for n, status in enumerate(statuses)]
    return diagnose(Survey(product="raftsim", rounds=tuple(Round(observations=(seen,)) for seen in observations)))


def test_uncommitted_entries_are_only_a_problem_after_a_second() -> None:
    world = running_cluster(3)
    status: Any = world.status("n1")
    uncommitted = {"first": 3, "last": 3, "missing": [world.ids["n2"], world.ids["n3"]]}
    waiting = status | {
        "last_log_index": status["commit_index"] + 1,
        "why": status["why"] | {"uncommitted": uncommitted},
    }
    assert from_statuses(status, waiting).health is Health.HEALTHY
    stuck = from_statuses(waiting, waiting)
    assert (stuck.health, outline(stuck), commands(stuck)) == (
        Health.OUTAGE,
        ["disk n2 n3"],
        ["raftsim why -address=http://n1 commit"],
    )


def test_lagging_followers_are_reported() -> None:
    status: Any = running_cluster(3).status("n1")
    behind = status | {"followers": [follower | {"match_index": 1} for follower in status["followers"]]}
    assert outline(from_statuses(status, behind)) == ["lagging n2", "lagging n3"]


def test_unresponsive_voter_is_reported() -> None:
    world = running_cluster(3)
    status: Any = world.status("n1")
    followers = [entry | {"last_contact_s": 3.0 * (entry["id"] == world.ids["n2"])} for entry in status["followers"]]
    diagnosis = from_statuses(status, status | {"followers": followers})
    assert (outline(diagnosis), diagnosis.tolerance) == (["disk n2"], 0)


def test_busy_cluster_is_healthy() -> None:
    world = running_cluster(3)
    rounds = []
    for number in range(60):
        world.submit("n1", put(f"a/{number}", "b"))
        world.run(0.001)
        rounds.append(observe(world, "n3", "network", 1 + number * 0.05))
        world.run(0.049)
    assert any(seen.status and seen.status["why"]["uncommitted"] for each in rounds for seen in each.observations)
    for pair in zip(rounds, rounds[21:], strict=False):
        assert diagnose(Survey(product="raftsim", rounds=pair)).health is Health.HEALTHY


def test_protocol_3_removes_servers_by_id() -> None:
    world = World(3, seed=1, raft_protocol=3)
    world.start_pings()
    elected(world)
    world.run(2)
    world.crash("n2")
    diagnosis = diagnosed(world, "n1")
    assert diagnosis.findings[0].cause is Cause.DOWN
    assert commands(diagnosis) == [f"raftsim operator raft remove-peer -address=http://n1 -peer-id={world.ids['n2']}"]


@pytest.mark.parametrize("row", SITUATIONS, ids=lambda row: row["web_ui"])
def test_headline_for_situations_shared_with_web_ui(row: dict[str, Any]) -> None:
    assert headline(diagnosed(situation(row["servers"], row["steps"]), "n1", "local")) == row["says"]


def test_two_histories_without_a_quorum_first_need_the_stopped_server() -> None:
    world = running_cluster(3)
    world.crash("n3")
    world.isolate("n1")
    survey = survey_of(world, "n1")

    def in_own_history(seen: Observation) -> Observation:
        status = seen.status and seen.status | {"history_id": seen.name}
        return replace(seen, cluster_id=seen.name, status=status, raft_address=world.ids[host_in(seen.address)])

    rounds = (replace(one, observations=tuple(map(in_own_history, one.observations))) for one in survey.rounds)
    diagnosis = diagnose(replace(survey, rounds=tuple(rounds)))
    assert "foreign n3" not in outline(diagnosis)
    assert [step.description.split()[0] for step in diagnosis.repair.steps] == ["Start", "Check"]
