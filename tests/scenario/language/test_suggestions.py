"""The suggestion for an unknown word is right or absent."""

import pytest

from raftsim.scenario import Cluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario


def error_for(line):
    with pytest.raises(BadScenario) as raised:
        parse(f"name: a\nsteps:\n- until: {{leader: one}}\n{line}\n", "a.yaml")
    return raised.value.summary()


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("- rebot: n1", "did you mean 'reboot'?"),
        ("- rcash: n1", "did you mean 'crash'?"),
        ("- peers_jsn: n1", "did you mean 'peers_json'?"),
        ("- unisolate: n1", "did you mean 'heal'?"),
        ("- delete_peer: n1", "did you mean 'remove'?"),
        ("- expect: {leader: one}", "did you mean 'check'?"),
        ("  timeout: 5s", "did you mean 'within'?"),
        ("cluster: {servers: 5}", "did you mean 'nodes'?"),
        ("cluster: {checkQuorum: true}", "did you mean 'check_quorum'?"),
        ("cluster: {chek_qorum: true}", "did you mean 'check_quorum'?"),
        ("nodes: 5", "'nodes' belongs under 'cluster'"),
        ("cluster: {autopilot: true}", "'autopilot' belongs under 'settings'"),
        ("settings: {clients: []}", "'clients' belongs at the top level"),
        ("  voters: 3", "'voters' belongs under 'until'"),
        ("- until: {leader: one, within: 5s}", "'within' belongs next to 'until'"),
        ("- within: 5s", "it's an option"),
    ],
)
def test_suggestion(line, hint):
    assert hint in error_for(line)


@pytest.mark.parametrize(
    "line",
    [
        "- remove: dead",
        "- recover: n1",
        "- crash: n4",
        "- block: n1",
        "- cut: n1",
        "- ready: true",
        "- status: all",
        "version: 1",
        "- step: n1",
        "- restort: n1",  # as close to `restart` as to `restore`
        "- check: {available: true}",
        "- check: {latency: {p999: 1s}}",
        "settings: {min_append_entries: 1}",
    ],
)
def test_unclear_intent_lists_the_choices(line):
    assert "(choose from: " in error_for(line)


def test_python_is_not_offered_shorthand():
    with pytest.raises(BadScenario, match="choose from: "):
        Cluster.simulated().read({"upgrad": "n1"})
