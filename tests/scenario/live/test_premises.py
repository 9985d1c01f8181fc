"""A scenario's premises reach the product, or the scenario is skipped before any server starts."""

import json

import pytest

from raftsim.cli.main import main
from raftsim.local_cluster.cluster_spec import with_dotted_keys
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.live.live_target import spec_of
from raftsim.scenario.live.premises import skip_reason
from raftsim.scenario.live.probes import ProbeDeposedLeader, with_probes
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import Report
from tests.scenario.live.stub_programs import cluster_of, programs, scenario_on

__all__ = ["programs"]
pytestmark = pytest.mark.linux

SNAPSHOTS = "cluster: {snapshot: {threshold: 30, trailing: 5}}"
EXACT_HEARTBEAT = "cluster: {heartbeat: 200ms, election: [1s, 2s]}\nneeds: [exact_timeouts]"
BUDGET = "clients: [{name: a}]\nexpect: {unavailable: {client: a, max: 2s}}"


@pytest.mark.parametrize(
    ("head", "skips", "runs", "reason"),
    [
        ("cluster: {prevote: true}", "consul", "consul-1.22", "Consul 1.7.3 runs with 'prevote: false'"),
        ("cluster: {prevote: false}", "nomad", "etcd", "runs with 'prevote: true'"),
        ("settings: {own_timeout: true}", "etcd", "vault", "runs with 'own_timeout: false'"),
        ("cluster: {product: consul, version: 1.7.3}", "nomad", "consul", "runs with 'prevote: true'"),
        (SNAPSHOTS, "nomad-1.4", "nomad", "sets snapshot_threshold_entries"),
        ("needs: removed_server_keeps_running", "etcd", "nomad", "shuts down a removed member"),
        ("needs: [removed_server_stays_removed]", "nomad", "etcd", "adds a removed server back"),
        ("needs: [exact_timeouts]", "nomad", "etcd", "election timeouts of 1 to 2 s"),
        (EXACT_HEARTBEAT, "nomad", "etcd", "would use 100 ms heartbeats"),
        ("settings: {member_wait: 1s}", "etcd", "nomad", "runs with 'member_wait: 0s'"),
        ("cluster: {leader: n2}", "vault", "etcd", "doesn't support cluster.leader"),
        ("needs: [reads_confirm_leadership]", "nomad", "consul", "can serve a stale read"),
        ("needs: [reads_confirm_leadership]", "vault", "etcd", "can serve a stale read"),
        ("needs: [slow_appends_arrive]", "vault", "consul", "resends a batch"),
        (BUDGET, "vault", "etcd", "depends on its exact timeouts"),
    ],
)
def test_unmet_requirement_skips_the_product(programs, head, skips, runs, reason):
    assert reason in skip_reason(scenario_on(programs / skips, head=head))
    assert skip_reason(scenario_on(programs / runs, head=head)) == ""


@pytest.mark.parametrize(
    ("head", "key"),
    [
        ("cluster: {check_quorum: false}", "check_quorum"),
        ("cluster: {lease_reads: true}", "lease_reads"),
        ("cluster: {raft_protocol: 2}", "raft_protocol"),
        ("settings: {trailing_entries: 0}", "trailing_entries"),
        ("settings: {max_append_entries: 1}", "max_append_entries"),
        ("settings: {fast_failover: true}", "fast_failover"),
        (BUDGET, "election"),
    ],
)
def test_setting_is_only_dropped_if_it_is_optional(programs, head, key):
    report = run_live(scenario_on(programs / "nomad", head=head), 0, 1.0, print)
    assert report.verdict == "invalid"
    assert key in report.reason
    assert skip_reason(scenario_on(programs / "nomad", head=f"{head}\noptional: [{key}]")) == ""


@pytest.mark.parametrize(
    ("head", "key"),
    [
        ("cluster: {peer_protocol: 10}", "peer_protocol"),
        ("network: {bandwidth: 8mbit, queue_bytes: 4096}", "queue_bytes"),
    ],
)
def test_raftsim_only_setting_skips_the_product(programs, head, key):
    assert key in skip_reason(scenario_on(programs / "etcd", head=head))


def test_permanent_non_voter_is_unsupported_with_autopilot(programs):
    join = "{join: {count: 1, voter: false}, as: new}"
    assert "autopilot promotes it" in skip_reason(scenario_on(programs / "nomad", join))
    assert skip_reason(scenario_on(programs / "nomad", f"{join}, {{promote: new}}")) == ""
    assert skip_reason(scenario_on(programs / "etcd", join)) == ""


def test_etcd_accepts_only_one_non_voter(programs):
    assert skip_reason(scenario_on(programs / "etcd", "{join: 2}")) == ""
    assert "several" in skip_reason(scenario_on(programs / "etcd", "{join: {count: 1, voter: false}}, {join: 1}"))
    assert "several non-voters" in skip_reason(scenario_on(programs / "etcd", "{join: {count: 2, voter: false}}"))


@pytest.mark.parametrize("head", ["needs: [magic]", "optional: [magic]"])
def test_unknown_requirement_is_rejected(head):
    with pytest.raises(BadScenario, match="magic"):
        parse(f"name: x\n{head}\nsteps: [{{put: 1}}]", "x")


@pytest.mark.parametrize(
    ("program", "key"),
    [
        ("etcd", "SnapshotCatchUpEntries"),
        ("etcd-3.5", "experimental-snapshot-catch-up-entries"),
        ("etcd-3.7", "snapshot-catchup-entries"),
    ],
)
def test_etcd_snapshot_keys_depend_on_the_version(programs, program, key):
    assert spec_of(scenario_on(programs / program, head=SNAPSHOTS)).config == {"snapshot-count": 30, key: 5}


def test_snapshot_settings_are_merged_into_their_block(programs, tmp_path):
    extra = spec_of(scenario_on(programs / "vault", head=SNAPSHOTS)).config
    config = with_dotted_keys(cluster_of(programs / "vault", tmp_path).nodes["n1"].configuration(), extra)
    expected = {"node_id": "n1", "snapshot_threshold": 30, "trailing_logs": 5, "snapshot_interval": "100ms"}
    assert expected.items() <= config["storage"]["raft"].items()


@pytest.mark.parametrize(
    "ending",
    [
        "{run: 5s}",
        "{until: {leader: one, not: [old]}}, {heal: all}",
        "{repeat: 1, steps: [{pause: old}, {until: {leader: one, not: [old]}}, {resume: old}]}, {run: 20ms}",
    ],
)
def test_probes_detect_a_deposed_leader_that_still_serves_reads(monkeypatch, ending):
    text = """
        name: x
        cluster: {lease_reads: true, check_quorum: false}
        steps: [{until: {leader: one}}, {run: 1s}, {isolate: leader, as: old}, ENDING]
    """
    scenario = with_probes(parse(text.replace("ENDING", ending), "x"))
    assert run_simulated(scenario, 1, print).verdict == "pass"
    monkeypatch.setattr("raftsim.raft.settings.Settings.lease_s", 1000.0)
    monkeypatch.setattr("raftsim.scenario.simulated.sim_target.SimTarget.stops_at_violation", False)
    assert run_simulated(scenario, 1, print).failed_check == "linearizability"


def test_probes_run_before_faults_are_cleared():
    scenario = with_probes(parse("name: x\nsteps: [clear_faults: true]", "x"))
    assert isinstance(scenario.steps[0].action, ProbeDeposedLeader)


def test_probes_do_not_prolong_a_fault_without_an_election():
    steps = "{until: {leader: one}}, {run: 1s}, {isolate: leader}, {run: 150ms}, {heal: all}, {run: 2s}"
    report = run_simulated(with_probes(parse(f"name: x\nsteps: [{steps}]", "x")), 1, print)
    assert (report.verdict, report.elections) == ("pass", 1)


@pytest.mark.integration
def test_list_and_check_give_the_same_reason(programs, capsys):
    on = f"-on={programs / 'etcd'}"
    assert main(["list", on, "-json"]) == 0
    reasons = {row["name"]: row["skipped"] for row in json.loads(capsys.readouterr().out)}
    assert reasons["leader-crash"] == ""
    assert main(["check", "leader-crash", "remove-leader", on]) == 2
    output = capsys.readouterr()
    assert "runs on etcd 3.4.23" in output.out
    assert f"error: {reasons['remove-leader']}\n" in output.err


@pytest.mark.integration
def test_group_run_skips_unsupported_scenarios(programs, capsys, monkeypatch, tmp_path):
    played = []

    def play(scenario, seed, *_):
        played.append(scenario.name)
        return Report(scenario.name, scenario.file, seed)

    monkeypatch.setattr("raftsim.cli.scenario_runs.run_scenario", play)
    flags = ["-live", f"-on={programs / 'etcd'}"]
    assert main(["run", "outages", *flags, f"-junit={tmp_path / 'x.xml'}"]) == 0
    assert "SKIP  outages/omni-quorum-loss: the scenario sets check_quorum" in capsys.readouterr().out
    assert "<skipped" in (tmp_path / "x.xml").read_text()
    assert ("cloudflare-2020" in played, "omni-quorum-loss" in played) == (True, False)
    assert main(["run", "outages", "outages/omni-quorum-loss", *flags]) == 2
    assert main(["run", "outages", *flags, "-set=settings.max_append_entries=1"]) == 2
