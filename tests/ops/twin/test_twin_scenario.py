"""The scenario file of a twin describes the same cluster, whatever its servers are called."""

from __future__ import annotations

import pytest

from raftsim.ops.twin.twin_scenario import names_of, twin_of
from raftsim.products.observed_cluster import Observed, Server, Unreadable, merge
from raftsim.products.read_output import read_output
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import play_simulated
from raftsim.scenario.steps.run_report import PASS
from tests.products import samples
from tests.products.test_read_output import OUTPUTS
from tests.products.titles import CONSUL


@pytest.mark.parametrize("text", [text for text, _, _ in OUTPUTS.values()], ids=OUTPUTS)
def test_a_twin_is_a_scenario_that_runs(text: str) -> None:
    scenario = parse(twin_of(read_output(text), "mine", "saved.txt"), "mine.yaml")
    assert play_simulated(scenario, 1, lambda _: None).verdict == PASS


def test_known_facts_are_kept_and_the_others_are_named() -> None:
    text = twin_of(merge([read_output(samples.NOMAD_TABLE), read_output(samples.NOMAD_HEALTH)]), "mine", "a\nb: [")
    cluster = parse(text, "mine.yaml").cluster
    assert (cluster.names, cluster.leader) == (("oslo-1", "oslo-2", "oslo-3"), "oslo-2")
    assert (cluster.non_voters, cluster.down, cluster.raft_protocol) == (("oslo-3",), ("oslo-1",), 3)
    assert [(one.id, one.address) for one in cluster.identities.values()] == [
        (id, f"10.1.0.{number}:4647") for number, id in enumerate(samples.IDS, 1)
    ]
    assert "# oslo-1.north, version 1.9.3, last contact 10ms" in text
    assert "a message takes 0.5 to 2 ms" in text
    assert "No zones are known" in text
    zones = parse(twin_of(read_output(samples.CONSUL_STATE), "mine", ""), "").cluster
    assert set(zones.zone_of.values()) == {"romea"}
    assert zones.settings.election_timeout_min_s == 5


def test_every_name_becomes_one_that_scenarios_accept() -> None:
    names = ["Web.EU", "web.eu", "7up.eu", "leader.eu", "", "x" * 80 + ".eu", "ö ä.eu"]
    found = names_of([Server(str(number), name) for number, name in enumerate(names)])
    assert list(found.values()) == ["web", "web-2", "n7up", "leader-4", "n5", "x" * 32, "n7"]
    assert list(names_of([Server("1", "leader.eu"), Server("2", "b.eu")]).values()) == ["leader-1", "b"]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["db-3", "db", "db"], ["db-3", "db", "db-4"]),
        (["db", "db", "db-2"], ["db", "db-3", "db-2"]),
        (["n1.eu", "n2.eu", "", "n3.eu"], ["n1", "n2", "n4", "n3"]),
    ],
)
def test_no_server_gets_the_name_of_another(names: list[str], expected: list[str]) -> None:
    assert list(names_of([Server(f"id{number}", name) for number, name in enumerate(names)]).values()) == expected


@pytest.mark.parametrize("text", [samples.CONSUL_TABLE, samples.CONSUL_CONFIGURATION])
def test_an_unknown_server_is_taken_to_be_down(text: str) -> None:
    twin = twin_of(read_output(text.replace("rome2", "(unknown)")), "mine", "saved.txt")
    cluster = parse(twin, "mine.yaml").cluster
    assert (cluster.names, cluster.down) == (("rome1", "n2", "rome3"), ("n2",))
    assert "up: false}  # taken to be down, because its name is not known" in twin
    led = read_output(text.replace("rome1", "(unknown)"))
    assert [server.up for server in led.servers] == [None, None, None]


def test_large_clusters() -> None:
    servers = [Server(str(number), f"s{number}", voter=number <= 5) for number in range(1, 15)]
    text = twin_of(Observed(CONSUL, tuple(servers)), "large", "")
    assert "5 servers without a vote are left out" in text
    assert len(parse(text, "").cluster.names) == 9
    with pytest.raises(Unreadable, match="lists the server 'a' or its address twice"):
        twin_of(Observed(CONSUL, (Server("a"), Server("a"))), "large", "")
    with pytest.raises(Unreadable, match="lists 10 servers with a vote; raftsim simulates at most 9"):
        twin_of(Observed(CONSUL, tuple(Server(str(number)) for number in range(10))), "large", "")


class Compared(str):
    """A text that counts how often it is compared."""

    __slots__ = ()
    count = 0

    def __eq__(self, other: object) -> bool:
        Compared.count += 1
        return str.__eq__(self, other)

    __hash__ = str.__hash__


def test_too_many_servers_are_refused_without_comparing_each_with_all() -> None:
    """A configuration of 16,000 servers took 13 seconds."""
    many = 500
    servers = tuple(Server(Compared(f"id{n}"), address=Compared(f"10.0.0.{n}:1"), leader=n == 0) for n in range(many))
    outputs = [Observed(CONSUL, servers), Observed(CONSUL, servers, lists_members=False)]
    Compared.count = 0
    with pytest.raises(Unreadable, match="lists 500 servers with a vote; raftsim simulates at most 9"):
        twin_of(merge(outputs), "mine", "saved.txt")
    assert Compared.count < 20 * many


def test_facts_are_those_of_the_oldest_server() -> None:
    servers = tuple(Server(f"n{number}", version=version) for number, version in enumerate(("1.15.2", "1.7.3", "")))
    facts = Observed(CONSUL, servers).facts
    assert (facts.version, facts.pre_vote, facts.health, facts.commands["transfer"]) == (
        "1.7.3",
        False,
        "consul members",
        (),
    )
    assert Observed(CONSUL, servers[:1]).facts.commands["transfer"]
    assert Observed(CONSUL, servers[2:]).facts.pre_vote
