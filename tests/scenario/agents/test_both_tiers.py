"""The bundled scenarios have the same verdict in both tiers, unless they hold messages."""

import pytest

from raftsim.base.tiers import AGENT, TIERS
from raftsim.judge.check_trace import check_trace
from raftsim.scenario import library
from raftsim.scenario.language.overrides import in_tier
from raftsim.scenario.load_by_name import load_one
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import INVALID, PASS
from raftsim.trace.file import TraceReader

HOLDING = (
    *("crash-mid-replication", "delayed-append", "figure-8", "snapshot-interrupted", "split-vote"),
    *("stale-vote-reply", "vote-survives-restart"),
    *(f"lectures/{name}" for name in ("election", "figure-8", "membership", "replication", "split-vote")),
)
BUNDLED = [*library.names(), *(name for group in library.groups().values() for name in group)]
DEFAULT = {"all-ips-changed", "disk-full-leader", "first-commit-first", "lost-management-token", "wiped-server"}


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=() if name in DEFAULT else pytest.mark.integration)
        for name in BUNDLED
        if name not in HOLDING
    ],
)
@pytest.mark.sampled(4)
def test_scenario_passes_in_both_tiers(name):
    for tier in TIERS:
        report = run_simulated(in_tier(load_one(name), tier), 1, lambda _: None, digested=False)
        assert report.verdict == PASS, f"{tier}: {report.reason}"
        assert bool(report.logs) == (tier == AGENT)


@pytest.mark.parametrize("name", HOLDING)
def test_scenario_that_holds_messages_is_rejected(name):
    report = run_simulated(in_tier(load_one(name), AGENT), 1, lambda _: None)
    assert report.verdict == INVALID
    assert "the 'hold' step on line" in report.reason


@pytest.mark.integration
@pytest.mark.parametrize("name", ["outage-recovery", "wiped-server", "protocol-2-to-3", "duplicates-and-detours"])
def test_trace_has_the_events_for_every_invariant(name, tmp_path):
    path = str(tmp_path / "run.jsonl")
    run_traced(in_tier(load_one(name), AGENT), 1, lambda _: None, path)
    with TraceReader(path) as trace:
        clients, invariants = check_trace(trace)
    assert (invariants.violation, invariants.unchecked) == (None, [])
    assert not clients.illegal
