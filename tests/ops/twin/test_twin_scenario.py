"""The scenario file describes the observed cluster, whatever its servers are called."""

from dataclasses import replace

import pytest

from raftsim.ops.twin.scenario_names import server_names, zone_names
from raftsim.products.merge_outputs import merge
from raftsim.products.observed_cluster import Observed, Server, Unreadable
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS
from tests.products import samples
from tests.products.saved import model_of, read, scenario_of
from tests.products.test_read_output import OUTPUTS
from tests.products.titles import CONSUL


@pytest.mark.parametrize("text", [text for text, _, _ in OUTPUTS.values()], ids=OUTPUTS)
def test_generated_scenario_passes(text: str) -> None:
    scenario = parse(scenario_of(read(text), "mine", "saved.txt"), "mine.yaml")
    assert run_simulated(scenario, 1, lambda _: None).verdict == PASS


def test_known_facts_are_kept_and_defaults_are_reported() -> None:
    text = scenario_of(read(samples.NOMAD_TABLE, samples.NOMAD_HEALTH), "mine", "a\nb: [")
    cluster = parse(text, "mine.yaml").cluster
    assert (cluster.names, cluster.leader) == (("oslo-1", "oslo-2", "oslo-3"), "oslo-2")
    assert (cluster.non_voters, cluster.down, cluster.raft_protocol) == (("oslo-3",), ("oslo-1",), 3)
    assert [(server.id, server.address) for server in cluster.identities.values()] == [
        (id, f"10.1.0.{number}:4647") for number, id in enumerate(samples.IDS, 1)
    ]
    assert "# version 1.9.3, last contact 10ms" in text
    assert "a message takes 0.5 to 2 ms" in text
    assert "The zones are unknown" in text
    zones = parse(scenario_of(read(samples.CONSUL_STATE), "mine", ""), "").cluster
    assert set(zones.zone_of.values()) == {"romea"}
    assert zones.settings.election_timeout_min_s == 5


def test_steps_can_use_a_real_zone_that_the_model_shortens() -> None:
    zones = ["australia-southeast1-a", "australia-southeast1-b", "us-east-1a"]
    observed = read(samples.NOMAD_TABLE)
    servers = tuple(replace(server, zone=zone) for server, zone in zip(observed.servers, zones, strict=True))
    text = scenario_of(replace(observed, servers=servers), "mine", "")
    scenario = parse(f"{text}  - join: {{count: 3, zones: {zones}}}\n", "")
    assert scenario.steps[-1].action.zones == tuple(scenario.cluster.zone_of.values())


def test_server_names_are_sanitized() -> None:
    names = ["Web.EU", "web.eu", "7up.eu", "leader.eu", "", "x" * 80 + ".eu", "ö ä.eu"]
    observed = server_names([Server(str(number), name) for number, name in enumerate(names)])
    assert list(observed.values()) == ["web", "web-2", "n7up", "leader-4", "n5", "x" * 32, "n7"]
    assert list(server_names([Server("1", "leader.eu"), Server("2", "b.eu")]).values()) == ["leader-1", "b"]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (["db-3", "db", "db"], ["db-3", "db", "db-4"]),
        (["db", "db", "db-2"], ["db", "db-3", "db-2"]),
        (["DB", "db"], ["db-1", "db"]),
        (["10.0.0.1", "10.0.1.1"], ["n10-0-0-1", "n10-0-1-1"]),
        (["n1.eu", "n2.eu", "", "n3.eu"], ["n1", "n2", "n4", "n3"]),
    ],
)
def test_sanitized_names_do_not_collide(names: list[str], expected: list[str]) -> None:
    assert list(server_names([Server(f"id{number}", name) for number, name in enumerate(names)]).values()) == expected


@pytest.mark.parametrize("text", [samples.CONSUL_TABLE, samples.CONSUL_CONFIGURATION])
def test_unnamed_server_is_treated_as_down(text: str) -> None:
    twin = scenario_of(read(text.replace("rome2", "(unknown)")), "mine", "saved.txt")
    cluster = parse(twin, "mine.yaml").cluster
    assert (cluster.names, cluster.down) == (("rome1", "n2", "rome3"), ("n2",))
    assert "up: false}  # treated as down" in twin
    led = read(text.replace("rome1", "(unknown)"))
    assert [server.up for server in led.servers] == [True, None, None]


def test_large_clusters() -> None:
    servers = [Server(str(number), f"s{number}", voter=number <= 5) for number in range(1, 15)]
    text = scenario_of(Observed(CONSUL, tuple(servers)), "large", "")
    assert "no room for them: 5" in text
    assert len(parse(text, "").cluster.names) == 9
    with pytest.raises(Unreadable, match=r"'a'.*twice"):
        scenario_of(Observed(CONSUL, (Server("a"), Server("a"))), "large", "")
    with pytest.raises(Unreadable, match=r"10 servers.*at most 9"):
        scenario_of(Observed(CONSUL, tuple(Server(str(number)) for number in range(10))), "large", "")


class Compared(str):
    """A string that counts how often it's compared."""

    __slots__ = ()
    count = 0

    def __eq__(self, other: object) -> bool:
        Compared.count += 1
        return str.__eq__(self, other)

    __hash__ = str.__hash__


def test_too_many_servers_are_rejected_without_comparing_all_pairs() -> None:
    """A configuration of 16,000 servers took 13 seconds."""
    many = 500
    servers = tuple(Server(Compared(f"id{n}"), address=Compared(f"10.0.0.{n}:1"), leader=n == 0) for n in range(many))
    outputs = [Observed(CONSUL, servers), Observed(CONSUL, servers, lists_members=False)]
    Compared.count = 0
    with pytest.raises(Unreadable, match=r"500 servers.*at most 9"):
        scenario_of(merge(outputs), "mine", "saved.txt")
    assert Compared.count < 20 * many


def test_facts_match_the_oldest_release() -> None:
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


@pytest.mark.parametrize("id", [samples.IDS[0], "vault3.example.com", "Vault_C", "12e4", "007", "a;b'c#", "\x07"])
def test_real_id_is_kept_exactly(id: str) -> None:
    cluster = model_of(samples.VAULT_TABLE.replace("Safe_2", id))
    assert [cluster.real_id(name) for name in cluster.names] == ["Safe_1", id, "Safe_3"]


def test_zones_stay_distinct() -> None:
    zones = ["europe-southwest1-a", "europe-southwest1-b", "EU_1", "eu-1", "东"]
    names = zone_names([Server(zone, zone=zone) for zone in zones])
    assert list(names.values()) == ["europesouthwest1", "europesouthwes2", "eu1", "eu14", "zone5"]
