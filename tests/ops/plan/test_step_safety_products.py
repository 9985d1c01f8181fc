"""Plans follow the rules of their product. tests/acceptance/products compares the same with real servers."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario

pytestmark = pytest.mark.integration

Planned = Callable[..., str]
NOMAD = "product: nomad, election: [1s, 2s]"
SLOWER = "heartbeat: 500ms, election: [5s, 10s]"
CONSUL, VAULT = f"product: consul, version: 1.7.3, {SLOWER}", f"product: vault, {SLOWER}"
OLD_TWIN = """# A twin of a etcd cluster, from members.txt.
name: old
cluster:
  raft_protocol: 3
  nodes:
    - {id: a}  # id 1, version 3.5.2
    - {id: b}  # id 2, version 3.4.23
    - {id: c}
steps:
  - until: {leader: one}
"""


@pytest.fixture
def planned(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Planned:
    def run_plan(cluster: str, do: str, *options: str) -> str:
        file = tmp_path / "twin.yaml"
        head = f"name: x\ncluster: {{leader: n1, {cluster}}}\nsettings: {{fast_failover: false}}\nsteps: [{{run: 1s}}]"
        file.write_text(cluster if "\n" in cluster else head)
        main(
            [
                "plan",
                str(file),
                *[f"-do={do}"] * bool(do),
                "-seeds=1",
                "-j=1",
                f"-out={tmp_path / 'out.yaml'}",
                *options,
            ]
        )
        return capsys.readouterr().out

    return run_plan


@pytest.mark.parametrize(
    ("cluster", "do", "measured_s", "most_s"),
    [
        (NOMAD, "stop n1; wait 5s; start n1", (3.2, 3.8, 5.7), 7),
        (NOMAD, "leave n1", (2.4,), 7),
        (NOMAD, "transfer n2", (0.3, 0.4), 1.5),
        (NOMAD, "stop n2", (), 0.1),
        (CONSUL, "stop n1", (6.7, 14, 24.4), 27),
        (VAULT, "stop n1", (0.7, 1.6), 5.5),
    ],
)
def test_measured_downtime_is_within_predicted_range(
    cluster: str, do: str, measured_s: tuple[float, ...], most_s: float, planned: Planned
) -> None:
    least, most = json.loads(planned(cluster, do, "-json"))["pause_s"]
    assert all(least <= one <= most for one in measured_s)
    assert most <= most_s


def test_downtime_is_shown_as_a_median_and_a_percentile(planned: Planned) -> None:
    downtime = json.loads(planned(NOMAD, "stop n1", "-json"))["downtime"]
    assert 2.5 < downtime["median_s"] < downtime["p95_s"] < 4.5
    cell = "{median_s:.1f}s (p95 {p95_s:.1f}s)".format(**downtime)
    shown = planned(NOMAD, "stop n1").splitlines()
    assert cell in shown[2]
    assert [" ".join(line.split()) for line in shown[7:9]] == [
        f"0 (start) 3 3 1 none {cell}",
        f"1 stop n1 3 2 0 {cell} indefinite",
    ]


def test_new_leaders_setup_is_not_charged_to_the_next_step(planned: Planned) -> None:
    steps = json.loads(planned(VAULT, "stop n1; start n1", "-json"))["steps"]
    assert [step["downtime"]["p95_s"] > 0.1 for step in steps] == [False, True, False]


def test_failover_after_a_vault_restart_includes_the_initial_timeouts(planned: Planned) -> None:
    steps = json.loads(planned(VAULT, "stop n2; start n2; crash n1", "-json"))["steps"]
    assert steps[0]["downtime_with_failure"]["median_s"] < 12
    assert 17 < steps[2]["downtime_with_failure"]["median_s"] < 25
    assert 17 < steps[3]["downtime"]["median_s"] < 25
    settled = json.loads(planned(VAULT, "stop n2; start n2; wait 30s; crash n1", "-json"))["steps"]
    assert settled[3]["downtime"]["median_s"] < 12


def test_autopilot_removes_dead_servers_except_in_vault(planned: Planned) -> None:
    do = "stop n4; stop n5; wait 60s; stop n3"
    shown = planned(f"nodes: 5, {CONSUL}", do)
    assert shown.startswith("AT RISK: no fault tolerance after step 2 (stop n5)")
    assert "no write downtime" in shown
    assert "Before step 3, autopilot has removed n4 and n5" in shown
    assert json.loads(planned(f"nodes: 5, {VAULT}", do, "-json"))["steps"][3]["pause_s"] is None


@pytest.mark.parametrize(("wait", "works"), [("1s", False), ("20s", True)])
def test_removed_server_rejoins_as_non_voter(wait: str, works: bool, planned: Planned) -> None:
    answer = json.loads(planned(CONSUL, f"stop n2; wait 30s; start n2; wait {wait}; stop n3", "-json"))
    assert (answer["pause_s"] is not None) == works


def test_step_unsupported_by_product_version_fails(planned: Planned) -> None:
    assert "step 1 (transfer n2) fails\n\nReason: Consul 1.7.3 has no command" in planned(CONSUL, "transfer n2")
    assert "transfer-leader -id=" in planned(CONSUL.replace("1.7.3", "1.20.1"), "transfer n2", "-runbook")
    for version in ("new", "1.20"):  # a plan writes the number 1.20 as 1.2
        with pytest.raises(BadScenario, match=r"expected a version such as 1\.7\.3"):
            parse(f"name: x\ncluster: {{version: {version}}}\nsteps: [{{run: 1s}}]", "")


def test_legacy_model_is_simulated_as_its_product(planned: Planned) -> None:
    assert parse(OLD_TWIN, "").cluster.product.name == "etcd 3.4.23"
    assert planned(OLD_TWIN, "readdress a b c").startswith("OUTAGE: writes stop at step 1")
    assert planned(f"{OLD_TWIN}  - readdress: [a, b, c]\n", "").startswith("OUTAGE: writes stop at step 1")


@pytest.mark.parametrize(("cluster", "step"), [(NOMAD, "leave"), (VAULT, "remove")])
def test_raftsim_removal_guard_is_not_assumed_for_other_products(planned: Planned, cluster: str, step: str) -> None:
    output = planned(cluster, f"stop n3; wait 3s; {step} n2")
    assert output.startswith(f"OUTAGE: writes stop at step 2 ({step} n2)")
    assert "nothing was changed" not in output


def test_distant_zone_lengthens_the_prediction_and_its_range(planned: Planned) -> None:
    nodes = "[{id: n1, zone: a}, {id: n2, zone: a}, {id: n3, zone: b}]"
    model = f"name: x\ncluster: {{product: etcd, election: [1s, 2s], leader: n1, nodes: {nodes}}}\n"
    model += "network: {zones: {a-b: {delay: 150ms}}}\nsteps: [{run: 1s}]"
    start, transfer = json.loads(planned(model, "transfer n3", "-json"))["steps"]
    assert transfer["downtime"]["median_s"] > 0.3
    assert start["pause_with_failure_s"][1] >= start["downtime_with_failure"]["p95_s"]
