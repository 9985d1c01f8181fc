"""The exact sentences of `raftsim why`."""

from typing import Any

from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.ops.why import status_reasons
from raftsim.raft.vote_refusals import HAS_NEWER_LOG, LOST_DISK
from raftsim.sim.world import World

N1, N2, N3, N4 = (f"127.0.0.1:{port}" for port in (1, 2, 3, 4))


def status(role: str = "leader", leader: str | None = N1, **reasons: Any) -> dict[str, Any]:
    """The status of n1, in a cluster with three named voters and one unknown non-voter."""
    quiet = {
        "last_election": None,
        "uncommitted": None,
        "change_waits": None,
        "cannot_lead": {N4: "it has no vote"},
        "memory": None,
    }
    names = {N1: "n1.global", N2: "n2.global", N3: "n3.global", N4: None}
    servers = [
        {"id": id, "address": id, "name": name, "voter": id != N4, "returning": False} for id, name in names.items()
    ]
    return {
        "id": N1,
        "name": "n1.global",
        "address": N1,
        "raft_protocol": 2,
        "role": role,
        "term": 3,
        "leader": leader,
        "commit_index": 7,
        "last_log_index": 7,
        "last_log_term": 3,
        "followers": [],
        "last_contact_s": 0.04,
        "configuration": {"servers": servers},
        "why": {**quiet, **reasons},
        "autopilot": autopilot(server(N1), server(N2)) if role == "leader" else None,
    }


def server(id: str, trouble: str = "") -> dict[str, Any]:
    return {"id": id, "healthy": not trouble, "trouble": trouble}


def autopilot(*servers: dict[str, Any], wishes: tuple[tuple[str, str, str], ...] = (), acts: bool = True) -> Any:
    """The autopilot's part of the status. `wishes`: (server, change, reason to wait)."""
    expected = [{"id": id, "does": does, "held_back": held_back} for id, does, held_back in wishes]
    return {"acts": acts, "failure_tolerance": 0, "servers": list(servers), "wishes": expected}


def test_non_voter_is_not_a_problem() -> None:
    assert status_reasons.problems(status()) == []
    assert status_reasons.problems(status("follower", N2)) == []


def test_all_problems_are_reported_together() -> None:
    found = status_reasons.problems(
        status(
            uncommitted={"first": 8, "last": 9, "missing": [N2, N3]},
            change_waits="the configuration at index 8 is not committed yet",
            cannot_lead={N2: "it was last heard 9.0 s ago", N4: "it has no vote"},
        )
    )
    assert found == [
        "Entries 8 to 9 aren't committed yet. Entry 8 hasn't been acknowledged by n2.global, n3.global.",
        "Membership changes are blocked: the configuration at index 8 is not committed yet.",
        "n2.global can't be elected: it was last heard 9.0 s ago.",
    ]


def test_failed_election() -> None:
    election = {
        "term": 4,
        "pre_vote": True,
        "granted": [N1],
        "refused": {N2: HAS_NEWER_LOG},
        "silent": [N3],
    }
    lost = status("follower", None, last_election=election)
    expected = [
        "n1.global has no leader in term 3.",
        "Its last pre-vote was for term 4.",
        "Granted by n1.global.",
        "Rejected by n2.global, which has a newer log.",
        "No response from n3.global.",
    ]
    assert status_reasons.leader(lost) == status_reasons.problems(lost) == status_reasons.node(lost, "n1") == expected


def test_unwinnable_election_advises_recovery() -> None:
    refused = dict.fromkeys([N2, N3], LOST_DISK)
    election = {"term": 4, "pre_vote": True, "granted": [N1], "refused": refused, "silent": []}
    expected = status_reasons.leader(status("follower", None, last_election=election))
    assert (
        expected[-1]
        == "Too few voters have their data, so no leader can be elected until you recover the cluster with peers.json."
    )


def test_server_has_not_campaigned() -> None:
    assert status_reasons.leader(status("follower", None))[1:] == ["It hasn't campaigned since it started."]


def test_wiped_server() -> None:
    lost = status("follower", N2, memory={"not_met": [N3], "lost_since_met_by": [N2]})
    recovery = "no leader can be elected until you recover the cluster with peers.json"
    expected = [
        "n1.global has lost its data since it first contacted n2.global, including its votes and log.",
        "It can vote again once a leader brings it up to date.",
        f"If a majority of the voters lost their data, {recovery}.",
    ]
    assert status_reasons.problems(lost) == status_reasons.node(lost, "n1") == expected
    leaderless = status("follower", None, memory={"not_met": [], "lost_since_met_by": [N2]})
    assert status_reasons.leader(leaderless) == ["n1.global has no leader in term 3.", *expected]


def test_leader_reports_wiped_servers() -> None:
    back = "it came back without its data, and has no vote until it has caught up"
    of_leader = status(cannot_lead={N2: back})
    assert status_reasons.problems(of_leader) == [f"n2.global can't be elected: {back}."]
    servers = of_leader["configuration"]["servers"]
    servers[1] |= {"voter": False, "returning": True}
    assert status_reasons.problems(of_leader) == [f"n2.global can't be elected: {back}."]


def test_initial_server_waiting_for_peers() -> None:
    waiting = status("follower", None, memory={"not_met": [N2, N3], "lost_since_met_by": []})
    expected = "n1.global has an empty disk and is waiting for n2.global, n3.global"
    assert status_reasons.leader(waiting)[1:] == [f"{expected}, because all initial servers start together."]


def test_server_waiting_to_join() -> None:
    alone = status("follower", None)
    alone["configuration"]["servers"] = []
    assert status_reasons.problems(alone) == [
        "n1.global doesn't belong to a cluster yet: it's waiting for 'raftsim server join'."
    ]


def test_uncontacted_member_is_shown_by_address() -> None:
    waiting = status("follower", None, memory={"not_met": ["a-uuid"], "lost_since_met_by": []})
    waiting["configuration"]["servers"][3]["id"] = "a-uuid"
    assert f"is waiting for {N4}, " in status_reasons.leader(waiting)[1]


def test_current_leader_is_reported() -> None:
    assert status_reasons.leader(status()) == ["n1.global is the leader in term 3."]
    assert status_reasons.leader(status("follower", N2)) == [
        "n2.global is the leader in term 3. n1.global last heard from it 0.0 s ago."
    ]


def test_no_pending_entries_or_changes() -> None:
    assert status_reasons.commit(status()) == ["All entries up to 7 are committed."]
    assert status_reasons.change(status()) == ["Nothing is blocking membership changes."]


def test_single_uncommitted_entry() -> None:
    one = status(uncommitted={"first": 8, "last": 8, "missing": [N2]})
    assert status_reasons.commit(one) == ["Entry 8 isn't committed yet. Entry 8 hasn't been acknowledged by n2.global."]


def test_follower_refers_leader_only_queries_to_leader() -> None:
    follower, lost = status("follower", N2), status("follower", None)
    assert status_reasons.commit(follower) == [
        "Only the leader knows which acknowledgments are missing. Query n2.global."
    ]
    assert status_reasons.change(lost) == [
        "Only the leader knows what's blocking membership changes, and n1.global has no leader."
    ]
    assert status_reasons.node(follower, "n3") == [
        "Only the leader knows whether n3.global can be elected. Query n2.global."
    ]


def test_member_lookup_by_name_id_or_address() -> None:
    for name in ("n2", "n2.global", N2):
        assert status_reasons.node(status(), name) == ["n2.global can be elected."]
    assert status_reasons.node(status(), N4) == [f"{N4} can't be elected: it has no vote."]
    assert status_reasons.node(status(), "n1") == ["n1.global is the leader in term 3."]
    assert status_reasons.node(status(), "n9") is None
    dotted = status()
    dotted["configuration"]["servers"][1]["name"] = "db.1.example.global"
    assert status_reasons.node(dotted, "db.1.example") == ["db.1.example.global can be elected."]


def test_isolated_leader_before_and_after_stepping_down() -> None:
    world = World(3, seed=1)
    name = elected(world)
    world.run(1)
    assert status_reasons.problems(of(world, name)) == []
    world.isolate(name)
    world.submit(name, put("a", "b"))
    world.run(0.1)
    others = [other for other in world.names if other != name]
    (entry,) = status_reasons.problems(of(world, name))
    assert entry.startswith("Entry ")
    assert all(f"{other}.global" in entry for other in others)
    assert world.run_until(lambda: bool((of(world, name)["why"]["last_election"] or {}).get("pre_vote")), 10)
    found = status_reasons.problems(of(world, name))
    assert found[0].startswith(f"{name}.global has no leader in term ")
    assert found[-1] == f"No response from {others[0]}.global, {others[1]}.global."


def of(world: World, name: str) -> dict[str, Any]:
    found = world.status(name)
    assert found is not None
    return found


def test_pending_autopilot_changes() -> None:
    sick = autopilot(
        server(N1),
        server(N3, "it was last heard 61.0 s ago"),
        wishes=((N2, "promote", ""), (N3, "remove", "MinQuorum is 3, but only 2 would remain")),
    )
    expected = [
        "n3.global is unhealthy: it was last heard 61.0 s ago.",
        "Autopilot plans to promote n2.global.",
        "Autopilot plans to remove n3.global, but not yet: MinQuorum is 3, but only 2 would remain.",
    ]
    assert status_reasons.autopilot({**status(), "autopilot": sick}) == expected
    idle = "Autopilot is disabled on this server, so it won't make these changes."
    assert status_reasons.autopilot({**status(), "autopilot": {**sick, "acts": False}}) == [*expected, idle]


def test_autopilot_state_is_unavailable_on_new_leader_and_follower() -> None:
    new = "n1.global was just elected, so autopilot hasn't checked the servers yet."
    assert status_reasons.autopilot({**status(), "autopilot": autopilot()}) == [new]
    expected = "Only the leader knows what autopilot plans to do. Query n2.global."
    assert status_reasons.autopilot(status("follower", N2)) == [expected]
