"""A swarm seed produces the same run everywhere, and a correct Raft implementation passes it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import fields

import pytest

from raftsim.bughunt.swarm import final_repair
from raftsim.bughunt.swarm import swarm_run as swarm
from raftsim.bughunt.swarm.coverage import FACTS
from raftsim.bughunt.swarm.swarm_run import Ending, play
from raftsim.machine.sessions import Sessions
from tests import hashseeds
from tests.bughunt.mutants.injection import force_stale_reads

SEEDS = range(20)
SHORT_S = 10.0


@pytest.fixture(scope="module")
def endings() -> list[Ending]:
    return [play(seed, SHORT_S) for seed in SEEDS]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("seed", "storm_s"),
    [
        # A broken server kept deposing the leader through one peer, or a restarted server was never contacted.
        (1002423, 5.0),
        (1003013, 5.0),
        (81016846, 5.0),
        # After a disk loss, an earlier election deposes the leader, or a voter takes 10 seconds to receive a snapshot.
        (1001329, 10.0),
        (2001874, 5.0),
    ],
)
def test_recovery_regression_seeds(seed: int, storm_s: float) -> None:
    assert play(seed, storm_s).verdict == "pass"


def test_no_false_alarm(endings: list[Ending]) -> None:
    assert [
        (seed, ending.failed_check, ending.text)
        for seed, ending in zip(SEEDS, endings, strict=True)
        if ending.verdict not in {"pass", "blocked"}
    ] == []


@pytest.mark.integration
def test_server_may_reject_a_read_while_it_receives_a_snapshot_in_tiny_chunks() -> None:
    assert play(51000141).verdict == "pass"


@pytest.mark.soak
@pytest.mark.timeout(40_000)
def test_no_false_alarm_in_many_seeds() -> None:
    seen: Counter[str] = Counter()
    for seed in range(100_000, 110_000):
        ending = play(seed)
        assert ending.verdict in {"pass", "blocked"}, (seed, ending.failed_check, ending.text)
        seen.update(ending.facts.keys())
    assert set(FACTS) <= set(seen)


def test_swarm_is_not_vacuous(endings: list[Ending]) -> None:
    """An event only has to occur in some seeds, and a few rare events may not occur in this sample at all."""
    seen = {fact for ending in endings for fact in ending.facts}
    assert seen <= set(FACTS)
    assert len(set(FACTS) - seen) < 4, set(FACTS) - seen
    assert {ending.drawn["servers"] for ending in endings} >= {1, 3, 5}
    assert {ending.drawn["disk_form"] for ending in endings} == {"records", "bytes"}
    assert any(ending.drawn["stay_broken"] for ending in endings)
    assert sum(ending.operations for ending in endings) > 1_000
    steadiness = [ending.drawn["steadiness"] for ending in endings]
    assert all(len({steady[key] for steady in steadiness}) > 1 for key in ("up_s", "down_s", "windows"))


def outcome(seed: int) -> str:
    """Return a run's entire result on one line."""
    ending = play(seed, SHORT_S)
    return repr([getattr(ending, field.name) for field in fields(ending)])


@pytest.mark.integration
def test_run_is_independent_of_hash_seed() -> None:
    program = "from tests.bughunt.swarm.test_swarm_run import outcome; print(outcome(3)); print(outcome(8))"
    found = hashseeds.outputs(program)
    assert found[0] == found[1] == [outcome(3), outcome(8)]
    assert found[0][0] != found[0][1]


def first_violated(seeds: Iterable[int] = range(40)) -> Ending:
    return next(ending for ending in (play(seed, SHORT_S) for seed in seeds) if ending.verdict == "violated")


@pytest.mark.integration
def test_client_history_reveals_duplicate_commands(monkeypatch: pytest.MonkeyPatch) -> None:
    def forgetful(machine: Sessions, index: int, id: int, sequence: int, command: bytes) -> dict[str, object]:
        del id, sequence
        return {"outcome": "ok", "value": machine._machine.apply(index, command)}

    monkeypatch.setattr(Sessions, "_apply_once", forgetful)
    assert first_violated().failed_check in {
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
    ending = play(0, 1.0)
    assert (ending.verdict, ending.failed_check) == ("undecided", swarm.LINEARIZABILITY)


def test_runaway_message_loop_ends_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(swarm, "EVENT_LIMIT", 2 * swarm.LINES)
    monkeypatch.setattr(swarm, "EVENT_LIMIT_PER_S", 0)
    ending = play(0, SHORT_S)
    assert (ending.verdict, ending.failed_check) == ("violated", final_repair.CONVERGENCE)
    assert ending.text.endswith(f"never went idle ({3 * swarm.LINES} events)")
