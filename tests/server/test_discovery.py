"""Tests of discovery, in which servers find an existing cluster or bootstrap a new one.

Servers that start together bootstrap at most one cluster, despite lost messages, partitions, and restarts.
"""

import re
from dataclasses import replace
from math import inf
from random import Random
from typing import Any

import pytest

from raftsim.server.discovery import AGREEMENT_S, Discovery, describe_found_servers, name_is_met
from raftsim.server.discovery_view import (
    BOOTSTRAPPING,
    LEADERLESS,
    LED,
    MAX_INITIAL_SERVERS,
    SEARCHING,
    Decision,
    DiscoveryView,
)
from raftsim.server.history import History
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import RegionServer
from tests.depth import scaled

SEEDS = 300


def info(name: str) -> PeerInfo:
    return PeerInfo(f"id-{name}", f"{name}.global", f"{name}:1", 3)


def joins(cluster_id: str) -> Decision:
    return Decision(cluster_id, History(cluster_id), None)


def member(name: str, stage: str, history: str = "x", first: str = "") -> DiscoveryView:
    """Return the view of a member of cluster x, whose initial servers are named by the letters in `first`."""
    return DiscoveryView(
        info(name),
        "x",
        first=tuple((info(other).id, info(other).address) for other in first),
        has_term=stage != BOOTSTRAPPING,
        history=History(history),
        stage=stage,
    )


def searched(discovery: Discovery) -> Discovery:
    discovery.searched()
    return discovery


class ServerGroup:
    """A group of servers that contact each other. A restarted server keeps its decision but loses its views."""

    def __init__(self, names: str, expect: int, lists: dict[str, str]) -> None:
        self.lists = {name: [f"{other}:1" for other in lists.get(name, names)] for name in names}
        self.expect = expect
        self.named = [f"{name}:1" for name in names]  # the addresses of the name "*"
        self.decided: dict[str, Decision] = {}
        self.linked: dict[str, set[str]] = {}  # the servers that each member has had a link to
        self.servers = {name: self.start(name) for name in names}

    def start(self, name: str) -> Discovery:
        return Discovery(info(name), self.expect, self.lists[name])

    def view(self, name: str) -> DiscoveryView:
        decision = self.decided.get(name)
        if decision is None:
            return self.servers[name].view
        first = decision.first
        has_leader = decision.history.id in self.electable_histories()
        return DiscoveryView(
            info(name),
            decision.cluster_id,
            first=tuple((server.id, server.address) for server in first.servers) if first else (),
            has_term=has_leader,
            history=decision.history,
            stage=LED if has_leader else BOOTSTRAPPING,
            started=tuple((info(other).id, 1) for other in self.linked.get(name, ())),
        )

    def ask(self, name: str, address: str, *, answered: bool = True) -> None:
        """Have `name` query the server at `address`. The query always arrives, and the response does if `answered`."""
        other = address.partition(":")[0]
        if other == "*":
            self.servers[name].resolved(address, self.named)
            for one in self.named:
                self.ask(name, one)
        if other not in self.servers or name in self.decided:
            return
        question = self.view(name)
        if other not in self.decided:
            self.hear(other, question, "")
        if answered:
            self.hear(name, self.view(other), address)

    def hear(self, name: str, view: DiscoveryView, asked: str) -> None:
        self.servers[name].receive_view(view, asked)
        self.record(name)

    def finish_search(self, name: str) -> None:
        self.servers[name].searched()
        self.record(name)

    def record(self, name: str) -> None:
        decision = self.servers[name].decision
        if decision is not None:
            self.decided.setdefault(name, decision)
            peers = {other for other, theirs in self.decided.items() if theirs == decision}
            for peer in peers:
                self.linked.setdefault(peer, set()).update(peers - {peer})

    def round(self) -> None:
        for name, server in self.servers.items():
            for address in [*server.to_try, *server.others]:
                self.ask(name, address)
            self.finish_search(name)

    def electable_histories(self) -> set[str]:
        """Return the IDs of the histories that can elect a leader, because all their initial servers chose them."""
        chosen = {name: decision for name, decision in self.decided.items() if decision.first is not None}
        return {
            decision.history.id
            for decision in chosen.values()
            if decision.first is not None
            and all(
                chosen.get(server.address[:1], joins("")).history == decision.history
                for server in decision.first.servers
            )
        }


@pytest.mark.parametrize("lists", [{}, {"a": "", "b": "a", "c": "a"}, {"a": "b", "b": "c", "c": "a"}])
def test_expected_number_of_servers_bootstraps_one_cluster(lists: dict[str, str]) -> None:
    group = ServerGroup("abc", 3, lists)
    for _ in range(4):
        group.round()
    first = [(f"id-{name}", f"{name}:1") for name in "abc"]
    assert [(s.id, s.address) for d in group.decided.values() for s in d.first.servers] == first * 3  # type: ignore[union-attr]
    assert len(group.electable_histories()) == 1


def test_server_without_a_join_list_reports_that_it_knows_no_others() -> None:
    assert Discovery(info("a"), 3, ["a:1"]).waits_for.startswith(
        "found 1 of 3 servers; no other servers are known, so add"
    )


@pytest.mark.parametrize(("expect", "listed", "waits"), [(0, [], True), (0, ["b:1"], False), (3, [], False)])
def test_only_a_server_with_nothing_to_try_waits_for_a_join(expect: int, listed: list[str], *, waits: bool) -> None:
    assert Discovery(info("a"), expect, listed).waits_for_join is waits


def test_too_few_servers_wait_and_report_missing_peers() -> None:
    group = ServerGroup("ab", 3, {"a": "abc", "b": "a"})
    for _ in range(4):
        group.round()
    assert not group.decided
    assert group.servers["a"].waits_for == "found 2 of 3 servers; c:1 is missing"
    assert group.servers["b"].waits_for == "found 2 of 3 servers"


@pytest.mark.parametrize("expect", [0, 3])
def test_server_that_finds_a_cluster_joins_it(expect: int) -> None:
    first = tuple((f"id-{name}", f"{name}:1") for name in "bcd")
    newcomer = searched(Discovery(info("a"), expect, ["b:1"]))
    newcomer.receive_view(DiscoveryView(info("b"), "x", first=first, stage=LED), "b:1")
    assert newcomer.decision == joins("x")
    late = searched(Discovery(info("d"), 3, ["b:1"]))
    late.receive_view(DiscoveryView(info("b"), "x", first=first, stage=BOOTSTRAPPING), "b:1")
    assert late.decision is not None
    assert late.decision.first is not None
    assert late.decision.first.voters == ("id-b", "id-c", "id-d")


def test_mismatched_bootstrap_expect_prevents_bootstrap() -> None:
    one, other = Discovery(info("a"), 2, ["b:1"]), Discovery(info("b"), 3, ["a:1"])
    for _ in range(3):
        one.receive_view(other.view, "b:1")
        other.receive_view(one.view, "a:1")
    assert one.decision is other.decision is None
    assert one.waits_for == "found 2 of 2 servers; b.global has bootstrap_expect = 3"


@pytest.mark.parametrize("listed", ["*", "abcde"])
def test_more_servers_than_expected_bootstrap_together(listed: str) -> None:
    group = ServerGroup("abcde", 3, dict.fromkeys("abcde", listed))
    for _ in range(4):
        group.round()
    assert (len(group.decided), len(group.electable_histories())) == (5, 1)


def test_bootstrap_expect_on_one_server_is_sufficient() -> None:
    group = ServerGroup("abc", 0, {"a": "", "b": "a", "c": "a"})
    group.servers["a"] = Discovery(info("a"), 3, [])
    for _ in range(4):
        group.round()
    assert (len(group.decided), len(group.electable_histories())) == (3, 1)


def test_hostname_that_resolved_only_to_this_server_is_queried_again() -> None:
    group = ServerGroup("abc", 3, {"a": "*", "b": "", "c": ""})
    group.named = ["a:1"]
    group.round()
    group.named = ["a:1", "b:1", "c:1", "dead:1", "[::1]:1"]
    for _ in range(4):
        group.round()
    assert (len(group.decided), len(group.electable_histories())) == (3, 1)


@pytest.mark.parametrize("part", ["abc", "def"])
def test_bootstrap_requires_majority_of_resolved_addresses(part: str) -> None:
    group = ServerGroup(part, 3, dict.fromkeys(part, "*"))
    group.named = [f"{name}:1" for name in "abcdef"]
    for _ in range(4):
        group.round()
    assert not group.decided
    assert re.search(r"3 of 3.*majority.*\*:1", group.servers[part[0]].waits_for)


def test_host_with_two_addresses_needs_only_one_to_respond() -> None:
    assert name_is_met(["10.0.0.1:1", "127.0.1.1:1"], {"127.0.1.1:1"})
    assert not name_is_met(["10.0.0.1:1", "[::1]:1"], {"10.0.0.1:1", "[::1]:1"})


def test_own_address_and_aliases_do_not_count_as_extra_servers() -> None:
    server = searched(Discovery(info("a"), 2, ["a:1", "localhost:1", "other-name-of-b:1"]))
    server.receive_view(server.view, "localhost:1")
    assert server.missing == ["other-name-of-b:1"]
    server.receive_view(DiscoveryView(info("b"), "", 2, ("a:1", "b:1"), complete=True), "other-name-of-b:1")
    assert server.decision is not None
    assert server.decision.first is not None
    assert server.decision.first.voters == ("id-a", "id-b")


def count_bootstrapped_clusters(seed: int, *, common_address: bool) -> int:
    """Start enough servers for two clusters, partition and restart them randomly, and return the number of clusters."""
    rng = Random(seed)
    names = "abcdef"[: rng.randint(4, 6)]
    common = rng.choice(names) if common_address else ""
    lists = {name: common + "".join(rng.sample(names, rng.randint(0, 2))) for name in names}
    group = ServerGroup(names, rng.randint(2, len(names) // 2), lists)
    ever: set[str] = set()
    for share in [0.6] * rng.randint(1, 3) + [1.0] * 3:  # the partitions heal for the last three phases
        side = {name: rng.random() < share for name in names}
        for _ in range(40):
            name = rng.choice(names)
            server = group.servers[name]
            address = rng.choice([*server.missing, *server.others, f"{name}:1"])
            if side[name] == side.get(address[:1]) and rng.random() < 0.8:
                group.ask(name, address, answered=rng.random() < 0.8)
            if rng.random() < 0.5:
                group.finish_search(name)
            if rng.random() < 0.03 and name not in group.decided:
                group.servers[name] = group.start(name)
            ever |= group.electable_histories()
    return len(ever)


def test_partitions_and_restarts_never_lead_to_two_clusters() -> None:
    counts = [count_bootstrapped_clusters(seed, common_address=True) for seed in range(scaled(SEEDS))]
    assert [seed for seed, count in enumerate(counts) if count > 1] == []
    assert counts.count(1) > len(counts) // 2


def test_join_lists_without_common_address_can_bootstrap_two_clusters() -> None:
    """This shows that the random runs are able to produce a second cluster."""
    assert any(count_bootstrapped_clusters(seed, common_address=False) > 1 for seed in range(SEEDS))


def test_server_dialed_by_a_cluster_does_not_bootstrap_without_it() -> None:
    server = searched(Discovery(info("c"), 2, []))
    server.dialed_by_member("a:1")
    server.receive_view(DiscoveryView(info("d"), "", 2, ("c:1", "d:1"), complete=True), "")
    assert server.decision is None
    server.receive_view(DiscoveryView(info("a"), "x", stage=LED), "a:1")
    assert server.decision == joins("x")


def test_hostname_that_dials_must_respond_again() -> None:
    server = Discovery(info("c"), 3, ["a:1"])
    server.resolved("a:1", ["10.0.0.1:1"])
    server.receive_view(DiscoveryView(info("a"), "", 3), "10.0.0.1:1")
    server.dialed_by_member("a:1")
    assert server.missing == ["a:1"]
    server.resolved("a:1", ["10.0.0.1:1"])
    assert server.missing == ["a:1"]


def test_duplicate_node_id_is_reported() -> None:
    server = Discovery(info("a"), 2, ["b:1"])
    server.receive_view(DiscoveryView(replace(info("b"), id=info("a").id), "", 2), "b:1")
    assert re.search(r"1 of 2.*b:1.*node-id", server.waits_for)


def test_duplicate_address_is_reported_until_it_is_corrected() -> None:
    server = Discovery(info("a"), 2, ["b:1"], process="1")
    same = replace(info("b"), address="a:1")
    server.receive_view(replace(server.view, met=()), "localhost:1")  # this server itself, by another name
    server.receive_view(DiscoveryView(same, "", 2), "b:1")  # an earlier release does not send its process
    assert server.waits_for == "found 1 of 2 servers"
    server.receive_view(DiscoveryView(same, "", 2, process="2"), "b:1")
    assert re.search(r"1 of 2.*b\.global.*same address.*a:1", server.waits_for)
    assert server.ineligible_reason_for("b.global")
    server.receive_view(DiscoveryView(info("b"), "", 2, ("b:1",), process="3"), "b:1")
    assert server.waits_for == "found 2 of 2 servers"


def test_cluster_of_another_region_is_not_joined() -> None:
    here, there = RegionServer("a", "a:1", "http://a"), RegionServer("b", "b:1", "http://b")
    server = searched(Discovery(info("a"), 0, ["b:1", "c:1"], (here,)))
    server.receive_view(DiscoveryView(info("b"), "x", regional=(there,), stage=LED), "b:1")
    assert (server.decision, server.missing, server.others) == (None, ["c:1"], [])
    server.receive_view(DiscoveryView(replace(info("c"), name="c.a"), "y", stage=LED), "c:1")
    assert server.decision == joins("y")


@pytest.mark.parametrize("first", ["", "ab", "bc"])
def test_empty_server_waits_until_the_cluster_has_a_leader(first: str) -> None:
    server = searched(Discovery(info("a"), 2, ["b:1"]))
    server.receive_view(member("b", LEADERLESS, first=first), "b:1")
    assert server.decision is None
    assert (server.waits_for_leader, server.view.stage, server.others) == (True, SEARCHING, ["b:1"])
    assert "peers.json" in server.waits_for
    server.receive_view(member("b", LED, "recovered", first), "b:1")
    assert server.decision == Decision("x", History("recovered"), None)


def test_cluster_that_only_one_server_knows_of_blocks_the_bootstrap_until_it_is_wiped() -> None:
    group = ServerGroup("abc", 3, {})
    group.hear("c", member("d", LEADERLESS), "")
    for _ in range(4):
        group.round()
    assert not group.decided
    group.servers["d"] = Discovery(info("d"), 0, [])
    for _ in range(4):
        group.round()
    assert len(group.electable_histories()) == 1


def test_member_that_missed_the_first_election_cannot_confirm_a_wiped_server() -> None:
    server = Discovery(info("a"), 3, ["c:1", "d:1"])
    server.receive_view(member("c", BOOTSTRAPPING, first="abc"), "c:1")
    server.receive_view(member("d", LEADERLESS, first="abc"), "d:1")
    server.searched()
    assert server.decision is None


@pytest.mark.parametrize("moved", [{"name": "renamed"}, {"id": "b:2"}], ids=["same ID", "same name"])
def test_server_that_moved_is_forgotten_once_its_old_address_is_silent(moved: dict[str, str]) -> None:
    server = Discovery(info("a"), 3, [])
    server.receive_view(DiscoveryView(info("b"), expect=3))
    server.unreachable("b:1")
    server.receive_view(DiscoveryView(replace(info("b"), address="b:2", **moved), expect=3))
    assert server.view.met == ("a:1", "b:1", "b:2")  # the old address may still respond
    server.unreachable("b:1")
    assert server.view.met == ("a:1", "b:2")


def test_server_on_the_join_list_is_never_forgotten() -> None:
    server = Discovery(info("a"), 3, ["alias:1"])
    server.receive_view(DiscoveryView(info("b"), expect=3), "alias:1")
    server.receive_view(DiscoveryView(replace(info("c"), name="b.global"), expect=3))
    server.unreachable("b:1")
    assert server.view.met == ("a:1", "b:1", "c:1")


def test_server_that_only_joins_ignores_other_clusters() -> None:
    server = searched(Discovery(info("a"), 0, [], configured_id="y", only_joins=True))
    server.receive_view(member("b", LED))
    assert (server.decision, server.view.stage) == (None, SEARCHING)
    server.receive_view(replace(member("c", LED), cluster_id="y"))
    assert server.decision == Decision("y", History("x"), None)


def test_wiped_servers_cannot_restart_a_history_with_a_member_that_missed_its_election() -> None:
    """Server c confirmed a and b, which may then have elected a leader and added further servers without it."""
    server = searched(Discovery(info("a"), 3, ["c:1"]))
    server.receive_view(replace(member("c", BOOTSTRAPPING, first="abc"), started=(("id-a", 1), ("id-b", 2))), "c:1")
    assert server.decision is None
    assert "b:1" in server.others
    server.receive_view(member("b", BOOTSTRAPPING, first="abc"), "b:1")  # b wasn't wiped, so there was no majority
    assert server.decision is not None
    assert server.decision.first is not None


@pytest.mark.parametrize("recovered_stage", [LED, LEADERLESS])
def test_empty_server_never_joins_a_history_that_a_recovery_abandoned(recovered_stage: str) -> None:
    recovered = History("recovered", recoveries=1)
    server = Discovery(info("a"), 3, ["b:1", "c:1"])
    server.receive_view(member("b", LED), "b:1")
    server.receive_view(replace(member("c", recovered_stage), history=recovered), "c:1")
    server.searched()
    assert server.decision == (Decision("x", recovered, None) if recovered_stage == LED else None)


def test_empty_server_does_not_choose_between_two_histories_with_leaders() -> None:
    server = Discovery(info("a"), 3, ["b:1", "c:1"])
    server.receive_view(member("b", LED, "one"), "b:1")
    server.receive_view(member("c", LED, "two"), "c:1")
    server.searched()
    server.unreachable("c:1")
    assert server.decision is None
    assert "history 'one' on b.global and history 'two' on c.global (no longer responding)" in server.waits_for


@pytest.mark.parametrize(
    ("difference", "bootstraps"),
    [
        ({}, True),
        ({"expect": 0}, True),
        ({"expect": 1}, False),
        ({"expect": 4}, False),
        ({"complete": False}, False),
        ({"met": ("a:1", "b:1")}, False),
        ({"met": ("a:1", "b:1", "c:1", "d:1")}, False),
        ({"stage": SEARCHING}, False),
        ({"info": replace(info("b"), id="id-c")}, False),
    ],
)
def test_bootstrap_requires_every_server_to_agree(difference: dict[str, Any], bootstraps: bool) -> None:
    server = searched(Discovery(info("a"), 3, []))
    ready = DiscoveryView(info("b"), expect=3, met=("a:1", "b:1", "c:1"), complete=True)
    server.receive_view(replace(ready, **difference))
    server.receive_view(replace(ready, info=info("c")))
    assert (server.decision is not None) is bootstraps


@pytest.mark.parametrize(("expect", "listed"), [(0, []), (1, []), (3, []), (2, ["c:1"])])
def test_server_without_its_expected_peers_gets_no_cluster_or_grace_period(expect: int, listed: list[str]) -> None:
    server = searched(Discovery(info("a"), expect, listed))
    server.receive_view(DiscoveryView(info("b"), met=("a:1", "b:1"), complete=True))
    assert (server.decision, server.grace_s) == (None, 0)


@pytest.mark.parametrize(("expect", "others"), [(2, "b"), (2, "bc"), (3, "bc")])
def test_servers_that_have_met_get_time_to_agree(expect: int, others: str) -> None:
    server = Discovery(info("a"), expect, ["b:1"])
    for name in others:
        server.receive_view(DiscoveryView(info(name)))
    assert server.grace_s == AGREEMENT_S
    server.dialed_by_member("b:1")
    assert server.grace_s == AGREEMENT_S


def test_server_waits_indefinitely_for_a_leaderless_cluster() -> None:
    server = Discovery(info("a"), 0, ["b:1"])
    server.receive_view(member("b", LEADERLESS))
    assert (server.grace_s, server.found_members, server.waits_for_leader) == (inf, ["b:1"], False)
    assert searched(server).waits_for_leader


def test_decision_is_final() -> None:
    server = searched(Discovery(info("a"), 0, []))
    server.receive_view(member("b", LED))
    server.receive_view(member("c", LED, "other"))
    assert (searched(server).decision, server.found_members) == (joins("x"), ["b:1"])


@pytest.mark.parametrize(
    ("expect", "options", "reason"),
    [
        (0, {"only_joins": True}, "add-peer"),
        (0, {"only_joins": True, "contacts": ["a:1", "b:1"]}, "no existing cluster found at b:1"),
        (1, {"contacts": ["b:1"]}, "no existing cluster found at b:1"),
        (0, {}, "bootstrap_expect = 1"),
        (1, {}, "bootstrap_expect = 1"),
        (2, {}, "1 of 2"),
    ],
)
def test_reason_for_waiting_depends_on_the_configuration(expect: int, options: dict[str, Any], reason: str) -> None:
    assert reason in Discovery(info("a"), expect, [], **options).waits_for


@pytest.mark.parametrize(("own", "other", "ending"), [(0, 3, "found at b:1"), (3, 0, "2 of 3 servers")])
def test_unset_bootstrap_expect_is_not_a_mismatch(own: int, other: int, ending: str) -> None:
    server = Discovery(info("a"), own, [])
    server.receive_view(DiscoveryView(info("b"), expect=other))
    assert server.waits_for.endswith(ending)


@pytest.mark.parametrize(("count", "required"), [(1, 1), (2, 1), (3, 2), (4, 3), (5, 3), (6, 4)])
@pytest.mark.parametrize("pattern", ["192.0.2.{}:1", "[2001:db8::{}]:1"])
def test_hostname_is_missing_until_enough_addresses_respond(pattern: str, count: int, required: int) -> None:
    server = Discovery(info("a"), 9, ["name:1"])
    addresses = [pattern.format(number) for number in range(count)]
    server.resolved("name:1", addresses)
    assert ("majority" in server.waits_for) is (required > 1)
    for number, address in enumerate(addresses[:required]):
        assert server.missing == ["name:1"]
        server.receive_view(DiscoveryView(info(str(number))), address)
        server.resolved("name:1", addresses)
    assert server.missing == []


def test_resolution_failure_is_reported_until_the_hostname_resolves() -> None:
    server = Discovery(info("a"), 2, ["name:1"])
    server.unresolved["name:1"] = "no such host"
    assert server.waits_for == "found 1 of 2 servers; failed to resolve name:1: no such host"
    server.resolved("name:1", ["b:1"])
    assert server.waits_for == "found 1 of 2 servers; name:1 is missing"


def test_every_missing_server_is_reported() -> None:
    assert "b, c and d are missing" in describe_found_servers(1, 4, ["b", "c", "d"])


def test_unreachable_server_is_remembered_unless_it_has_moved() -> None:
    server = Discovery(info("a"), 5, [])
    for name in "bcd":
        server.receive_view(DiscoveryView(info(name)))
    server.unreachable("c:1")
    server.unreachable("unknown:1")
    assert server.others == ["b:1", "c:1", "d:1"]


@pytest.mark.parametrize("process", ["1", "3"])
def test_duplicate_address_report_includes_the_queried_address(process: str) -> None:
    server = Discovery(info("a"), 2, ["b:1"], process="2")
    server.receive_view(DiscoveryView(replace(info("b"), address="a:1"), process=process), "b:1")
    assert "b.global at b:1" in server.ineligible_reason_for("b.global")


@pytest.mark.parametrize("options", [{"configured_id": "y"}, {"only_joins": True}])
def test_cluster_id_filter_requires_both_an_id_and_join_only_mode(options: dict[str, Any]) -> None:
    server = searched(Discovery(info("a"), 0, [], **options))
    server.receive_view(member("b", LED))
    assert server.decision == joins("x")


def test_remembered_servers_are_bounded() -> None:
    server = Discovery(info("a"), 3, [])
    for number in range(MAX_INITIAL_SERVERS + 1):
        server.receive_view(DiscoveryView(info(f"eligible-{number}")))
        server.receive_view(DiscoveryView(replace(info(f"copy-{number}"), id="id-a")))
    assert len(server.others) == server.waits_for.count("node-id") == MAX_INITIAL_SERVERS


def test_dialing_members_are_bounded_and_have_one_pending_query_each() -> None:
    server = Discovery(info("a"), 3, [])
    assert server.dialed_by_member("b:1")
    assert not server.dialed_by_member("b:1")
    for number in range(3 * MAX_INITIAL_SERVERS):
        server.dialed_by_member(f"{number}:1")
    assert len(server.missing) == 2 * MAX_INITIAL_SERVERS
    server.receive_view(member("b", LEADERLESS))
    assert server.dialed_by_member("b:1")


def test_dial_is_no_invitation_and_stops_delaying_the_bootstrap_once_the_leader_says_so() -> None:
    server = searched(Discovery(info("c"), 2, []))
    server.dialed_by_member("a:1")
    server.receive_view(member("a", LEADERLESS), "a:1", indirect=True)
    server.receive_view(DiscoveryView(info("d"), "", 2, ("c:1", "d:1"), complete=True))
    assert (server.decision, server.needs_invitation("a:1")) == (None, True)
    server.not_invited(member("a", LED), "a:1")
    assert [each.address for each in server.decision.first.servers] == ["c:1", "d:1"]


def test_member_that_is_listed_under_another_address_needs_no_invitation() -> None:
    server = Discovery(info("c"), 0, ["a:2"])
    server.dialed_by_member("a:1")
    server.receive_view(member("a", LEADERLESS), "a:2")
    server.not_invited(member("a", LED), "a:1")
    assert (server.is_invited_by(member("a", LED)), server.others) == (True, ["a:1"])


@pytest.mark.parametrize("reached", ["c", "d"], ids=["itself", "another empty server"])
def test_load_balancer_is_tried_again_after_it_led_to_no_cluster(reached: str) -> None:
    server = searched(Discovery(info("c"), 0, ["balancer:1"]))
    server.receive_view(DiscoveryView(info(reached)), "balancer:1")
    assert server.to_try == ["balancer:1"]


def test_only_an_introduced_server_and_those_that_have_met_it_are_recognized() -> None:
    server = Discovery(info("a"), 3, [])
    server.receive_view(DiscoveryView(info("b"), met=("b:1", "c:1")))
    assert server.recognizes(DiscoveryView(info("b"), met=("b:1",)))
    assert server.recognizes(member("b", LED))
    assert server.recognizes(DiscoveryView(info("c"), met=("b:1", "c:1")))
    assert not server.recognizes(DiscoveryView(info("c"), met=("c:1",)))
    assert not server.recognizes(DiscoveryView(replace(info("b"), name="stranger"), met=("b:1",)))


def test_member_behind_another_address_only_invites_to_its_own_cluster() -> None:
    server = Discovery(info("c"), 0, ["balancer:1"])
    server.receive_view(member("a", LEADERLESS), "balancer:1")
    assert server.needs_invitation("a:1")
    assert server.is_invited_by(member("a", LED))
    assert not server.is_invited_by(replace(member("a", LED), cluster_id="y"))


def test_listed_address_is_missing_again_once_the_member_behind_it_is_gone() -> None:
    server = searched(Discovery(info("c"), 2, ["a:2"]))
    server.receive_view(member("a", LEADERLESS), "a:2")
    server.receive_view(DiscoveryView(info("d"), "", 2, ("c:1", "d:1"), complete=True))
    server.not_invited(DiscoveryView(info("a")), "a:1")
    assert (server.decision, server.missing) == (None, ["a:2"])
