"""A swarm seed produces the same run everywhere, and a correct Raft implementation passes it."""

from collections.abc import Iterable
from dataclasses import fields

import pytest

from raftsim.bughunt.swarm import final_repair
from raftsim.bughunt.swarm import swarm_run as swarm
from raftsim.bughunt.swarm.swarm_run import FACTS, RunResult, run
from raftsim.machine.sessions import Sessions
from tests import hashseeds
from tests.bughunt.mutants.injection import force_stale_reads
from tests.depth import scaled

SEEDS = range(scaled(30, at_least=30))
SHORT_S = 10.0


@pytest.fixture(scope="module")
def results() -> list[RunResult]:
    return [run(seed, SHORT_S) for seed in SEEDS]


def test_no_false_alarm(results: list[RunResult]) -> None:
    assert [
        (seed, result.failed_check, result.text)
        for seed, result in zip(SEEDS, results, strict=True)
        if result.verdict not in {"pass", "blocked"}
    ] == []


def test_swarm_is_not_vacuous(results: list[RunResult]) -> None:
    """An event only has to occur in some seeds, and a few rare events may not occur in this sample at all."""
    seen = {fact for result in results for fact in result.facts}
    assert seen <= set(FACTS)
    assert len(set(FACTS) - seen) < 4, set(FACTS) - seen
    assert {result.drawn["servers"] for result in results} >= {1, 3, 5}
    assert {result.drawn["disk_form"] for result in results} == {"records", "bytes"}
    assert any(result.drawn["stay_broken"] for result in results)
    assert sum(result.operations for result in results) > 1_000
    min_durations = [result.drawn["steadiness"] for result in results]
    assert all(len({steady[key] for steady in min_durations}) > 1 for key in ("up_s", "down_s", "windows"))


def outcome(seed: int) -> str:
    """Return a run's entire result on one line."""
    result = run(seed, SHORT_S)
    return repr([getattr(result, field.name) for field in fields(result)])


@pytest.mark.integration
def test_run_is_independent_of_hash_seed() -> None:
    program = "from tests.bughunt.swarm.test_swarm_run import outcome; print(outcome(3)); print(outcome(8))"
    found = hashseeds.outputs(program)
    assert found[0] == found[1] == [outcome(3), outcome(8)]
    assert found[0][0] != found[0][1]


def first_violated(seeds: Iterable[int] = range(40)) -> RunResult:
    return next(result for result in (run(seed, SHORT_S) for seed in seeds) if result.verdict == "violated")


@pytest.mark.integration
def test_client_history_reveals_duplicate_commands(monkeypatch: pytest.MonkeyPatch) -> None:
    def forgetful(machine: Sessions, index: int, id: int, sequence: int, command: bytes) -> dict[str, object]:
        del id, sequence
        return {"outcome": "ok", "value": machine._machine.apply(index, command)}

    monkeypatch.setattr(Sessions, "_apply_once", forgetful)
    assert first_violated().failed_check == "applied at most once"
    monkeypatch.setattr("raftsim.storm.promises.client_rules.ClientRules._broken", lambda *_: None)
    assert first_violated().failed_check in {
        "no phantoms",
        "exactly once",
        "linearizability",
        "durability",
        "read your writes",
        "fresh reads",
    }


@pytest.mark.integration
def test_stale_reads_are_found(monkeypatch: pytest.MonkeyPatch) -> None:
    force_stale_reads(monkeypatch)
    assert first_violated().failed_check in {"fresh reads", "monotonic reads", "read your writes", "linearizability"}


def test_undecided_history_is_not_a_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    from raftsim.check import UNKNOWN, CheckResult

    monkeypatch.setattr(swarm, "linearizable", lambda *_: CheckResult(UNKNOWN, 7, undecided=(("a",),)))
    result = run(0, 1.0)
    assert (result.verdict, result.failed_check) == ("undecided", swarm.LINEARIZABILITY)


def test_runaway_message_loop_ends_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(swarm, "EVENT_LIMIT", 2 * swarm.LINES)
    monkeypatch.setattr(swarm, "EVENT_LIMIT_PER_S", 0)
    result = run(0, SHORT_S)
    assert (result.verdict, result.failed_check) == ("violated", final_repair.CONVERGENCE)
    assert result.text.endswith(f"never went idle ({3 * swarm.LINES} events)")


def test_a_read_index_that_a_candidate_held_counts_as_confirmed():
    assert run(980234).verdict == "pass"
