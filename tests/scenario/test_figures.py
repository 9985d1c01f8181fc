"""A run's figures follow the manual's definitions on both tiers, on live servers, in traces, and in the fixtures."""

import json
import time

import pytest

from raftsim.cli.main import main
from raftsim.scenario import Cluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.runner import run_simulated
from raftsim.trace.file import TraceReader
from raftsim.trace.timeline.figures_text import summary
from raftsim.trace.timeline.read_figures import TraceFigures

FOLLOWERS = "[follower:1, follower:2]"
CLIENTS = "clients: [{name: app, count: 2, rate: 200/s}]"
STALLS = [
    "{disk: {node: leader, stall: 400ms}}, {put: 1}",
    "{isolate: leader}, {put: 1, via: leader, wait: false}, {run: 300ms}, {heal: all}",
]
SLOW_CLOCK = "{clock: {node: leader, rate: 0.01}}, {run: 150ms}"
ALWAYS = "There was always a leader after the first election."
tiers = pytest.mark.parametrize("tier", ["protocol", "agent"])


def scenario_of(steps, head="", tier="protocol"):
    text = f"name: figures\ntier: {tier}\n{head}\nsteps: [{{until: {{leader: one}}}}, {{run: 330ms}}, {steps}]\n"
    return parse(text, "figures.yaml")


def run(steps, head="", tier="protocol", seed=1):
    """Return the figures, and the time of the first of these steps."""
    report = run_simulated(scenario_of(steps, head, tier), seed, lambda _: None, digested=False)
    assert report.verdict == "pass", report.reason
    return report.figures, report.step_starts[2][1]


@tiers
@pytest.mark.parametrize("head", ["", CLIENTS], ids=["idle", "busy"])
@pytest.mark.parametrize(
    ("step", "name"),
    [
        ("{crash: leader}", "crash"),
        ("{isolate: leader}", "isolate"),
        ("{pause: leader}", "pause"),
        (f"{{partition: [[leader], {FOLLOWERS}]}}", "partition"),
        (f"{{link: {{from: {FOLLOWERS}, to: leader, cut: true}}}}", "cut"),
    ],
)
@pytest.mark.sampled(4)
def test_failover_counts_from_the_fault(step, name, head, tier):
    figures, fault_s = run(f"{step}, {{run: 3s}}", head, tier)
    [outage] = figures.outages
    assert outage.start_s == pytest.approx(fault_s)
    assert (outage.fault.name, outage.fault.at_s) == (name, fault_s)
    assert outage.next_leader not in (None, outage.old_leader)
    assert (figures.no_leader_s, figures.elections) == (outage.length_s, 2)


@tiers
def test_lost_quorum_lasts_until_the_end(tier):
    figures, fault_s = run(f"{{crash: {FOLLOWERS}}}, {{run: 400ms}}", tier=tier)  # The leader hasn't stepped down yet.
    [outage] = figures.outages
    assert (outage.start_s, outage.end_s, outage.ended) == (fault_s, pytest.approx(figures.end_s), False)


@tiers
@pytest.mark.parametrize("servers", ["leader", FOLLOWERS])
def test_stalled_disks_are_an_outage_without_an_election(servers, tier):
    figures, _ = run(f"{{disk: {{node: {servers}, stall: 400ms}}}}, {{put: 1}}", tier=tier)
    [outage] = figures.outages
    assert (outage.fault.name, outage.next_leader, figures.elections) == ("stall", outage.old_leader, 1)
    assert outage.length_s == pytest.approx(0.4, abs=0.01)
    assert figures.write_stall_s == pytest.approx(0.4, abs=0.01)


@tiers
@pytest.mark.parametrize(
    ("head", "steps", "length_s"),
    [
        *(("", f"{{disk: {{node: {servers}, stall: 2s}}}}", 2) for servers in ("all", "leader", FOLLOWERS)),
        ("", "{crash: follower:1}, {disk: {node: follower, stall: 2s}}", 2),
        ("", "{disk: {node: all, stall: forever}}, {run: 1s}, {disk: {node: all, repair: true}}", 1),
        ("cluster: {nodes: 1}", "{disk: {node: leader, stall: 2s}}", 2),
        ("cluster: {raft_protocol: 3}", f"{{disk: {{node: {FOLLOWERS}, stall: 2s}}}}", 2),
        ("cluster: {nodes: 5}", f"{{disk: {{node: {FOLLOWERS}, stall: 2s}}}}", 0),
        ("", "{disk: {node: leader, stall: 30ms}}", 0),
    ],
)
def test_stalled_quorum_counts_from_its_start_without_writes(head, steps, length_s, tier):
    figures, fault_s = run(f"{steps}, {{run: 3s}}", f"require_effects: false\n{head}", tier)
    assert len(figures.outages) == bool(length_s)
    for outage in figures.outages:
        assert (outage.start_s, outage.length_s) == pytest.approx((fault_s, length_s), abs=0.06)


@pytest.mark.parametrize("offset_ms", range(10, 100, 20))
def test_short_stall_is_no_outage_even_if_a_heartbeat_arrives_during_it(offset_ms):
    head = "require_effects: false\ncluster: {heartbeat: 100ms, election: [1s, 2s]}"
    figures, _ = run(f"{{run: {offset_ms}ms}}, {{disk: {{node: {FOLLOWERS}, stall: 30ms}}}}, {{run: 1s}}", head)
    assert not figures.outages


def test_overlapping_short_stalls_are_one_outage():
    stalls = f"{{repeat: 20, steps: [{{disk: {{node: {FOLLOWERS}, stall: 80ms}}}}, {{run: 50ms}}]}}"
    figures, _ = run(f"{stalls}, {{run: 1s}}", "require_effects: false")
    assert [outage.length_s for outage in figures.outages] == [pytest.approx(1, abs=0.1)]


@pytest.mark.parametrize(
    ("servers", "fault", "is_outage"),
    [
        (FOLLOWERS, "read_only: true", True),
        ("[leader, follower:1]", "fail: sync", True),
        ("all", "fail: write", True),
        ("leader", "read_only: true", False),
        (FOLLOWERS, "fail: rename", False),
        (FOLLOWERS, "fill: 0", False),
    ],
)
def test_failing_quorum_counts_from_its_start_without_writes(servers, fault, is_outage):
    steps = f"{{disk: {{node: {servers}, {fault}}}}}, {{run: 1s}}, {{disk: {{node: all, repair: true}}}}, {{run: 1s}}"
    figures, fault_s = run(steps, "require_effects: false", "agent")
    outages = [(outage.start_s, outage.length_s) for outage in figures.outages]
    assert outages == [pytest.approx((fault_s, 1), abs=0.06)] * is_outage


@pytest.mark.live
@pytest.mark.parametrize("fault", [{"stall": "forever"}, {"read_only": True}], ids=["stalled", "read-only"])
def test_stalled_followers_are_an_outage_on_idle_live_servers(fault):
    with Cluster.launch(on="live", require_effects=False) as cluster:
        leader = cluster.wait_for_leader()
        assert cluster.write("a", "b").ok
        cluster.disk([name for name in cluster.names if name != leader], **fault)
        cluster.run("1s")
        assert not cluster.figures().outages[-1].ended


@tiers
def test_wait_for_the_first_election_is_not_a_stall(tier):
    report = run_simulated(parse(f"name: a\ntier: {tier}\nsteps: [{{put: 1}}]", "a.yaml"), 1, lambda _: None)
    assert (report.figures.acknowledged_writes, report.figures.write_stall) == (1, None)


@tiers
@pytest.mark.parametrize("stall", STALLS)
def test_every_recurring_stall_is_an_outage(stall, tier):
    figures, _ = run(f"{{repeat: 5, steps: [{stall}, {{run: 1s}}]}}", tier=tier)
    assert [outage.length_s >= 0.3 for outage in figures.outages] == [True] * 5
    assert figures.precision_s == 0.1


@tiers
@pytest.mark.parametrize("then", ["{run: 3s}", "{run: 500ms}, {put: 1}"])
def test_pause_of_an_idle_leader_ends_when_it_resumes(then, tier):
    head = "require_effects: false\ncluster: {election: [10s, 20s], heartbeat: 2s, leader: n1}"
    figures, fault_s = run(f"{{pause: leader}}, {{run: 200ms}}, {{resume: all}}, {then}", head, tier)
    assert (figures.outages[-1].start_s, figures.outages[-1].length_s) == (fault_s, pytest.approx(0.2))


@pytest.mark.parametrize("for_ms", range(110, 210, 20))
def test_precision_covers_an_outage_at_the_end_of_the_run(for_ms):
    figures, _ = run(f"{{isolate: leader}}, {{run: {for_ms}ms}}")
    assert figures.no_leader_s + figures.precision_s >= for_ms / 1000


@pytest.mark.parametrize("before", ["{run: 1ms}", SLOW_CLOCK])
@pytest.mark.parametrize("for_ms", [1, 50, 120, 250])
def test_run_that_ends_soon_after_a_fault_does_not_claim_a_leader(before, for_ms):
    figures, _ = run(f"{before}, {{isolate: leader}}, {{run: {for_ms}ms}}", "require_effects: false")
    assert figures.no_leader_s + figures.precision_s >= for_ms / 1000 - 1e-9
    assert figures.outages or f"too soon after {figures.last_fault} " in summary(figures)


@tiers
def test_isolated_leader_with_a_slow_clock_does_not_hide_outages(tier):
    steps = "{isolate: leader}, {run: 2s}, {pause: leader}, {run: 500ms}"
    figures, first_s = run(f"{SLOW_CLOCK}, {steps}", "require_effects: false", tier)
    isolation, pause = figures.outages
    assert isolation.start_s == pytest.approx(first_s + 0.15, abs=isolation.precision_s + 1e-9)
    assert isolation.precision_s <= 0.1
    assert (isolation.ended, pause.ended) == (True, False)


def test_leader_whose_configuration_is_in_a_snapshot_needs_a_quorum():
    restart = "{put: 40}, {crash: all}, {restart: all}, {until: {leader: one}}, {run: 300ms}"
    figures, _ = run(f"{restart}, {{isolate: leader}}, {{run: 400ms}}", "cluster: {snapshot: {threshold: 10}}")
    assert [outage.fault.name for outage in figures.outages] == ["crash", "isolate"]


def test_failed_transfer_blocks_writes():
    figures, _ = run("{pause: follower, as: away}, {attempt: {transfer: away}}, {run: 500ms}")
    [outage] = figures.outages
    assert (outage.fault.name, figures.elections) == ("transfer", 1)
    assert outage.length_s >= 0.5


@tiers
@pytest.mark.parametrize(
    ("steps", "head"),
    [
        ("{run: 1s}", CLIENTS),
        ("{isolate: follower}, {run: 2s}", ""),
        ("{run: 1s}, {put: 3}, {run: 1s}", "cluster: {nodes: 1}"),
        ("{run: 1s}, {put: 3}, {run: 1s}", "network: {delay: [70ms, 90ms]}"),
        ("{clock: {node: leader, rate: 0.4}}, {run: 2s}", ""),
    ],
    ids=["startup", "follower", "single server", "slow network", "slow clock"],
)
def test_working_leader_has_no_outage(steps, head, tier):
    figures, _ = run(steps, head, tier)
    assert (figures.outages, figures.no_leader_s) == ((), 0.0)
    assert summary(figures).startswith(ALWAYS[:-1])
    assert (figures.write_stall_s or 0.0) < 0.4  # The first election takes longer.


def test_stall_does_not_include_the_idle_time_after_an_outage():
    steps = "{isolate: leader, as: old}, {attempt: {write: {a: b}}, via: old, within: 3s}, {run: 9s}"
    figures, _ = run(f"{steps}, {{put: 1}}")
    assert 0.5 < figures.write_stall_s < 3.1
    assert figures.write_stall.ended


@pytest.mark.parametrize("seed", range(4))
def test_client_that_is_stuck_in_a_read_is_stalled(seed):
    figures, _ = run("{isolate: leader}, {run: 3s}", "clients: [{name: app, count: 1, rate: 200/s}]", seed=seed)
    assert figures.write_stall_s > figures.no_leader_s - 0.1


def test_stall_continues_while_clients_keep_failing():
    clients = "clients: [{name: app, count: 1, rate: 20/s, sticky: leader}]"
    figures, _ = run("{crash: leader}, {run: 20s}, {restart: all}, {run: 2s}", clients)
    assert figures.no_leader_s < 1
    assert figures.write_stall_s > 15


@tiers
@pytest.mark.parametrize("write", ["attempt: {write: {a: b}}", "put: 1, acked: '>= 0'"])
def test_stall_ends_when_its_client_gives_up(write, tier):
    figures, _ = run(f"{{pause: follower, as: away}}, {{{write}, via: away, within: 1s}}, {{run: 4s}}", tier=tier)
    assert figures.write_stall_s == pytest.approx(1.0, abs=0.01)


def test_unmeasured_figures_are_null(capsys, tmp_path):
    (tmp_path / "early.yaml").write_text("name: early\nsteps: [{run: 100ms}]")
    assert main(["run", str(tmp_path / "early.yaml"), "-json"]) == 0
    early = json.loads(capsys.readouterr().out)["figures"]
    assert {early[key] for key in ("first_leader_s", "no_leader_s", "outages", "precision_s", "write_stall_s")} == {
        None
    }
    assert main(["run", "-do=crash leader", "-do=run 2s", "-json"]) == 0
    idle = json.loads(capsys.readouterr().out)["figures"]
    assert (idle["write_stall_s"], idle["write_stall"]) == (None, None)
    assert [outage["fault"]["name"] for outage in idle["outages"]] == ["crash"]


@tiers
def test_trace_has_the_same_outages(tier, tmp_path):
    steps = "{isolate: leader}, {run: 2s}, {heal: all}, {run: 1s}, {pause: leader}, {run: 2s}"
    path = str(tmp_path / "trace.jsonl")
    expected = run_traced(scenario_of(steps, tier=tier), 1, lambda _: None, path).figures
    traced = TraceFigures()
    with TraceReader(path) as reader:
        for record in reader:
            traced.note(record)
    outages = traced.result(expected.end_s).outages
    assert len(outages) == 2
    assert [(each.start_s, each.length_s) for each in outages] == [(e.start_s, e.length_s) for e in expected.outages]


@tiers
def test_figures_outlast_the_cluster(tier):
    with Cluster.launch(tier=tier, clients=[{"name": "app"}]) as cluster:
        cluster.wait_for_leader()
        cluster.wait_for_leader(other_than=cluster.kill("leader"))
        cluster.run("1s")
    assert [outage.fault.name for outage in cluster.figures().outages] == ["crash"]


def outage_after(figures, name):
    """A busy machine can add real outages, so find the one with a change of leader."""
    return next(
        each
        for each in figures.outages
        if each.fault and each.fault.name == name and each.next_leader != each.old_leader
    )


@pytest.mark.live
@pytest.mark.parametrize("fault", ["isolate", "wipe", "stop"])
def test_live_failover_is_measured_without_polling(fault):
    with Cluster.launch(on="live") as cluster:
        cluster.wait_for_leader()
        old = getattr(cluster, fault)("leader")
        injected_s = cluster.now
        time.sleep(1.5)  # Nothing polls the servers in the meantime.
        cluster.wait_for_leader(other_than=old)
    outage = outage_after(cluster.figures(), fault)
    assert outage.old_leader == old
    assert outage.start_s <= injected_s + outage.precision_s
    assert outage.precision_s <= 0.1


@pytest.mark.live
@pytest.mark.parametrize(
    "_in_process", [pytest.param(each, marks=pytest.mark.raftsim(in_process=each)) for each in (False, True)]
)
def test_live_fixture(raftsim_cluster, _in_process):
    old = raftsim_cluster.kill("leader")
    new = raftsim_cluster.wait_for_leader(other_than=old)
    assert raftsim_cluster.figures().write_stall is None
    assert raftsim_cluster.write("a", "b").ok
    figures = raftsim_cluster.figures()
    outage = outage_after(figures, "crash")
    assert (outage.old_leader, outage.next_leader, figures.acknowledged_writes) == (old, new, 1)
    assert 0 <= outage.start_s < outage.end_s <= raftsim_cluster.now


async def test_virtual_fixture(virtual_cluster):
    await virtual_cluster.wait_for_leader()
    start_s = virtual_cluster.now
    old = virtual_cluster.isolate("leader")
    new = await virtual_cluster.wait_for_leader(other_than=old)
    [outage] = virtual_cluster.figures().outages
    assert (outage.start_s, str(outage.fault), outage.next_leader) == (start_s, f"isolate {old}", new)
