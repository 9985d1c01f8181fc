"""The figures that a run reports agree with an outside observer. `outside/` has the observer and the comparison."""

from copy import deepcopy
from dataclasses import replace
from functools import cache
from zlib import crc32

import pytest

from raftsim.faults.catalog import FAULTS
from tests.depth import scaled
from tests.scenario.outside.cases import CLIENTS, FOLLOWER, IDLE, LEADER, PUTS, QUORUM, Case, all_cases, variants
from tests.scenario.outside.comparison import Comparison, compare
from tests.scenario.outside.connections import AGENT, LIVE, PROTOCOL
from tests.scenario.outside.sequences import Sequence, Step, generate
from tests.scenario.outside.trial import PUT_PREFIXES, run_trial

pytestmark = pytest.mark.integration

LIVE_ATTEMPTS = 6
QUIET = (False, False)
KNOWN_SEQUENCES = {
    "recurring stall": Sequence((Step(Case("stall", LEADER), 0.4, 0.3, writes=(True, False)),) * 4, IDLE),
    "short pauses": Sequence((Step(Case("pause", LEADER), 0.15, 0.04),) * 4, IDLE),
    "crash after isolation": Sequence(
        (Step(Case("isolate", LEADER), 0.04, writes=QUIET), Step(Case("crash", LEADER), 0.3)), IDLE
    ),
    "transfer after isolation": Sequence(
        (Step(Case("isolate", LEADER), 0.04, writes=QUIET), Step(Case("transfer", FOLLOWER), 0.3)), IDLE
    ),
    "stop after loss": Sequence((Step(Case("loss", LEADER, "severe"), 0.09), Step(Case("stop", LEADER), 0.3))),
    "isolation with a slow clock": Sequence(
        (Step(Case("clock", LEADER), 0.15, rate=0.01, writes=QUIET), Step(Case("isolate", LEADER), 1.3, writes=QUIET)),
        IDLE,
    ),
}


def runs_before_merge(case, tier):
    """Every fault runs on every tier. The other combinations are soak tests."""
    if case.kind is None:
        return case.load == PUTS or tier == PROTOCOL
    if case.load != PUTS:
        return case.action == "isolate" and (case.target == LEADER or tier == PROTOCOL)
    if tier == PROTOCOL:
        return case.target == LEADER or (case.target == QUORUM and not case.variant)
    # The example is harsh enough if it stops the server or its disk.
    is_harsh = case.kind.interrupts_service or case.kind.needs_files
    return case.target == LEADER and case.variant == ("" if is_harsh else [*variants(case.kind)][-1])


def rows(tier):
    return [
        pytest.param(case, id=str(case), marks=() if runs_before_merge(case, tier) else pytest.mark.soak)
        for case in all_cases()
        if tier != LIVE or case.can_run_live
    ]


def check_simulated(case, tier, seeds):
    for number in range(seeds):
        assert compare(run_trial(case, tier, crc32(str(case).encode()) + number)), "the figures are too imprecise"


@pytest.mark.parametrize("case", rows(PROTOCOL))
@pytest.mark.sampled(4)
def test_protocol_tier(case):
    check_simulated(case, PROTOCOL, scaled(1))


@pytest.mark.parametrize("case", rows(AGENT))
@pytest.mark.sampled(4)
def test_agent_tier(case):
    check_simulated(case, AGENT, scaled(1))


@pytest.mark.parametrize(
    ("tier", "seed"), [(tier, seed) for tier, seeds in ((PROTOCOL, 8), (AGENT, 2)) for seed in range(scaled(seeds))]
)
@pytest.mark.sampled(4)
def test_generated_sequence(tier, seed):
    assert compare(run_trial(generate(seed), tier, seed)), "the figures are too imprecise"


@pytest.mark.parametrize("name", KNOWN_SEQUENCES)
@pytest.mark.parametrize("seed", [1, 3])
def test_known_sequence(name, seed):
    assert compare(run_trial(KNOWN_SEQUENCES[name], PROTOCOL, seed)), "the figures are too imprecise"


def test_backlog_that_commits_during_the_final_read():
    assert compare(run_trial(Case("slow", LEADER), AGENT, 3914889647)), "the figures are too imprecise"


@pytest.mark.live
@pytest.mark.parametrize("case", rows(LIVE))
@pytest.mark.sampled(4)
def test_live(case):
    # A disagreement fails immediately. A trial is only repeated if the machine was too busy for it to prove anything.
    assert any(compare(run_trial(case, LIVE, seed)) for seed in range(LIVE_ATTEMPTS)), "no trial was precise enough"


@pytest.mark.parametrize("tier", [PROTOCOL, AGENT, LIVE])
def test_every_fault_is_compared_before_a_merge(tier):
    assert {case.action for case in all_cases() if runs_before_merge(case, tier)} >= set(FAULTS)


@cache
def isolation(load):
    return run_trial(Case("isolate", LEADER, load=load), PROTOCOL, 1)


def first_outage(figures):
    return figures["outages"][0]


def moved(period, start_s=0.0, length_s=0.0):
    period["start_s"] += start_s
    period["length_s"] += length_s


@pytest.mark.parametrize(
    ("load", "corrupt", "problem"),
    [
        (PUTS, lambda figures: figures["outages"].clear(), "missed outage"),
        (PUTS, lambda figures: moved(first_outage(figures), 0.06, -0.06), "missed outage"),
        (PUTS, lambda figures: moved(first_outage(figures), -0.03, 0.03), "false outage"),
        (PUTS, lambda figures: moved(first_outage(figures), length_s=0.03), "false outage"),
        (PUTS, lambda figures: figures.update(no_leader_s=0.0), "wrong total"),
        (PUTS, lambda figures: figures.update(first_leader_s=figures["end_s"]), "wrong first leader"),
        (PUTS, lambda figures: first_outage(figures).update(fault=None), "wrong fault"),
        (PUTS, lambda figures: first_outage(figures)["fault"].update(name="crash"), "wrong fault"),
        (PUTS, lambda figures: first_outage(figures).update(next_leader="n9"), "wrong leader"),
        (PUTS, lambda figures: moved(figures["write_stall"], length_s=-0.1), "short stall"),
        (PUTS, lambda figures: moved(figures["write_stall"], length_s=0.15), "long stall"),
        (PUTS, lambda figures: figures.update(elections=1), "wrong elections"),
        (PUTS, lambda figures: figures.update(acknowledged_writes=figures["acknowledged_writes"] + 5), "wrong count"),
        (CLIENTS, lambda figures: figures["write_stall"].update(start_s=0.0), "long stall"),
        (
            CLIENTS,
            lambda figures: figures.update(acknowledged_writes=figures["acknowledged_writes"] // 2),
            "wrong count",
        ),
        (IDLE, lambda figures: moved(first_outage(figures), 0.15, -0.15), "missed outage"),
        (IDLE, lambda figures: moved(first_outage(figures), length_s=0.15), "missed outage"),
        (IDLE, lambda figures: figures.update(write_stall={"start_s": 1.0, "length_s": 0.0}), "wrong stall"),
    ],
)
def test_comparison_rejects_a_wrong_figure(load, corrupt, problem):
    trial = isolation(load)
    figures = deepcopy(trial.report.plain()["figures"])
    corrupt(figures)
    assert any(found.startswith(problem) for found in Comparison(trial, figures).disagreements())


@pytest.mark.parametrize(("missing", "is_wrong"), [(0, False), (5, False), (6, True)])
def test_final_read_may_miss_only_the_puts_that_it_overlaps(missing, is_wrong):
    trial = isolation(PUTS)
    acknowledged = trial.report.writes["ok"]
    stored = [path for path in trial.log.stored if path.startswith(PUT_PREFIXES)][: acknowledged - missing]
    trial = replace(trial, acknowledged_puts=acknowledged - 5, log=trial.log._replace(stored=stored))
    for reported in (acknowledged - 5, acknowledged):  # before and after the read
        figures = trial.report.plain()["figures"] | {"acknowledged_writes": reported}
        assert bool(Comparison(trial, figures).disagreements()) == is_wrong


@pytest.mark.parametrize(("uncounted", "is_wrong"), [(1, False), (2, True)])
def test_figure_may_omit_only_the_client_writes_that_finish_later(uncounted, is_wrong):
    trial = isolation(CLIENTS)
    history = deepcopy(trial.report.histories["app"])
    last = max((operation for operation in history if operation.returned), key=lambda operation: operation.returned)
    last.returned = trial.end_s + 0.01
    trial = replace(trial, report=replace(trial.report, histories={"app": history}))
    figures = trial.figures.plain()
    figures["acknowledged_writes"] -= uncounted
    assert bool(Comparison(trial, figures).disagreements()) == is_wrong


def test_a_vague_figure_is_inconclusive():
    trial = isolation(PUTS)
    assert not Comparison(trial, trial.report.plain()["figures"] | {"precision_s": 0.2}).is_conclusive()
