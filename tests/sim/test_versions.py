"""Simulated servers run two versions of a replicated class, and a difference names the call and both classes."""

import pytest

from raftsim.replicated import Call
from raftsim.scenario import BadScenario, Cluster, Ended, InvariantBroken
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.record_replay import replay, run_traced
from raftsim.trace.file import BadTrace
from tests.embed.journal import Journal
from tests.replicated import quotas
from tests.replicated.quotas import Extended, Quotas


def start(machine, previous=Quotas, **head):
    cluster = Cluster.simulated(
        machine=machine, previous_machine=previous, cluster={"snapshot": {"threshold": 2, "trailing": 0}}, **head
    )
    cluster.wait_for_leader()
    return cluster


def move(cluster, name, version):
    cluster.deploy(name, version=version)
    cluster.stop(name)
    cluster.restart(name)
    cluster.repair()
    for _ in range(3):
        cluster.send(Call(Quotas.grant, name, 1), "5s").unwrap()
    cluster.repair()


def versions_of(cluster):
    return cluster._context.target.reference.versions


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_a_compatible_version_is_deployed_and_rolled_back(tier):
    with start(Extended, tier=tier, clients=[{"name": "app", "rate": "20/s"}]) as cluster:
        cluster.call(Quotas.grant, "a", 1).unwrap()
        assert "no command named" in cluster.call(Extended.freeze, is_frozen=True).detail
        for name, version in [("n1", "current"), ("n1", "previous"), *((name, "current") for name in cluster.names)]:
            move(cluster, name, version)
        cluster.call(Extended.freeze, is_frozen=True).unwrap()
        assert versions_of(cluster).changes == {"upgrade": 4, "rollback": 1}
        assert not versions_of(cluster).has_forced_upgrade


@pytest.mark.parametrize(
    ("machine", "message"),
    [
        (
            quotas.RaisedLimit,
            r"on 'grant .*40}' .* 30} in the previous version \(Quotas in quotas.py\), but .* 40} .*\(RaisedLimit in",
        ),
        (quotas.CountsCalls, r"disagree after 'grant .*: calls is 0 instead of 1\. .*\(Quotas in .*\(CountsCalls in"),
        (quotas.Unconverted, r"\(Unconverted in quotas.py\) can't read a snapshot .* unknown field 'grants'"),
        (quotas.LosesData, r"amounts\['a'\] is missing instead of 30"),
        (quotas.RequiresReason, r"accepts 'grant .* doesn't: .*`reason`"),
    ],
)
def test_an_incompatible_version_fails(machine, message):
    with pytest.raises(InvariantBroken, match=message):
        start(machine).call(Quotas.grant, "a", 40)


def test_a_changed_default_does_not_reach_an_upgraded_server():
    cluster = start(quotas.ChangedDefault)
    for name in cluster.names:
        move(cluster, name, "current")
    assert set(cluster._context.target.reference.users_object().grants) == set(cluster.names)


def test_a_new_command_stops_a_server_that_is_not_upgraded():
    cluster = start(Extended)
    move(cluster, "n1", "current")
    if cluster.leader != "n1":
        cluster.transfer("n1")
    cluster.send(Call(Extended.frozen), via="n1").unwrap()

    def freeze():
        cluster.send(Call(Extended.freeze, is_frozen=True), via="n1")
        cluster.run("1s")

    with pytest.raises(InvariantBroken, match=r"\(Quotas in quotas.py\) stops at 'freeze .* Upgrade every server"):
        freeze()


def test_a_rollback_after_a_new_state_version_is_noted_but_not_counted():
    lines = []
    with start(quotas.Renamed, on_output=lines.append) as cluster:
        move(cluster, "n1", "current")
        move(cluster, "n1", "previous")
        assert versions_of(cluster).changes["rollback"] == 0
    assert any("stops at a snapshot" in line.text and "state_version 2" in line.text for line in lines)


def test_a_version_may_fix_a_command_that_stopped_the_servers():
    lines = []
    with start(Quotas, previous=quotas.Crashes, on_output=lines.append) as cluster:
        assert isinstance(cluster.call(Quotas.grant, "a", 0).rejection, quotas.Exceeded)
    assert any("(Crashes in quotas.py) stops at 'grant" in line.text for line in lines)


def test_misuse(tmp_path):
    with pytest.raises(TypeError, match="Journal isn't one"):
        start(Quotas, previous=Journal)
    with pytest.raises(BadScenario, match="requires 'machine'"):
        Cluster.simulated(previous_machine=Quotas)
    with pytest.raises(Ended, match="requires the top-level keys"):
        Cluster.simulated(machine=Quotas).deploy("n1")
    file = tmp_path / "a.yaml"
    text = f"name: a\nmachine: {quotas.__file__}:Extended\nprevious_machine: {quotas.__file__}:%s\nsteps: [run: 1ms]"
    file.write_text(text % "Missing")
    with pytest.raises(BadScenario, match=r":3:.* no class or factory named Missing"):
        load(str(file))
    scenario = parse(text % "Quotas", str(file))
    run_traced(scenario, 0, lambda _: None, str(tmp_path / "trace"))
    with pytest.raises(BadTrace, match="has previous_machine"):  # It would import a file that the user didn't allow.
        replay(str(tmp_path / "trace"), machine=f"{quotas.__file__}:Extended")
