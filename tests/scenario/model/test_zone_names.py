"""Every part of a scenario reads a zone's name in the same way."""

import pytest

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.model.zone_names import zone_called

HEAD = "name: z\ncluster: {nodes: [{id: a, zone: us-east-1a}, {id: b, zone: USEast1a}, {id: c, zone: us-east-1b}]}\n"


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("us-east-1a", "useast1a"),
        ("US East 1a", "useast1a"),
        ("eastus2-1", "eastus21"),
        ("rack_1_11", "rack-1-11"),
        ("rack-11-1", "rack-11-1"),
        ("us-east-1b", "us-east-1b"),
        ("Sydney", "far"),
        ("-", "-"),
    ],
)
def test_spellings(name, expected):
    assert zone_called(name, ["useast1a", "eastus21", "rack-1-11", "far", ""], {"sydney": "far"}) == expected


def test_head_and_steps_agree():
    scenario = parse(
        f"{HEAD}network: {{zones: {{useast1a-us-east-1b: {{delay: 5ms}}, us-east-1b-eu-west-1a: {{delay: 9ms}}}}}}\n"
        "clients: [{name: app, zone: useast1b}]\n"
        "steps: [join: {ids: [d, e], zones: [useast1b, euwest1a]}, crash: {zone: eu-west-1a}]",
        "",
    )
    join, crash = (step.action for step in scenario.steps)
    assert scenario.cluster.zone_of == {"a": "us-east-1a", "b": "us-east-1a", "c": "us-east-1b"}
    assert list(scenario.network.zones) == [("us-east-1a", "us-east-1b"), ("us-east-1b", "euwest1a")]
    assert scenario.clients[0].zone == "us-east-1b"
    assert join.zones == ("us-east-1b", "euwest1a")
    assert crash.server.text == "zone: euwest1a"


@pytest.mark.parametrize("pair", ["us-east-1a-us-east-1c", "us-east-1a", "eu-ap"])
def test_mistyped_pair_is_rejected(pair):
    with pytest.raises(BadScenario, match="unknown zone pair"):
        parse(f"{HEAD}network: {{zones: {{{pair}: {{delay: 5ms}}}}}}\nsteps: [run: 1s]", "")
