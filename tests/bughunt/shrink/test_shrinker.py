"""A scenario with a mutant and many unrelated steps shrinks to a short one that fails the same way."""

from pathlib import Path

import pytest

from raftsim.bughunt.shrink.budget import Budget
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.run_candidate import RunResult, is_same_failure, run
from raftsim.bughunt.shrink.shrinker import DoesNotFail, Shrinker
from raftsim.bughunt.shrink.shrunk_file import result_of
from raftsim.scenario.language.yaml_output import read, verb_of, with_steps, write
from raftsim.scenario.steps.run_report import LIVENESS

SCENARIOS = Path(__file__).parents[3] / "scenarios"
EXACT = ("figure-8", "stale-vote-reply", "delayed-append")
NOISE = """\
  - until: {leader: one}
  - run: 3s
  - put: {count: 12, keys: 4, clients: 3}
  - get: {count: 3, every: 100ms}
    wait: false
  - link: {from: leader, to: {others: leader}, loss: 10%}
  - isolate: follower
    as: noisy
  - run: 1500ms
  - heal: all
  - crash: follower
    as: unlucky
  - run: 1s
  - restart: unlucky
  - pause: follower
    as: frozen
  - run: 200ms
  - resume: frozen
  - until: {converged: true}
"""
CASES = [  # scenario, mutant, checker, maximum steps, maximum servers
    ("figure-8", "commit-prior-term", "commit quorum", 7, 5),
    ("stale-vote-reply", "late-grants-counted", "voters only", 4, 5),
    ("power-cut", "promise-before-sync", "durable before send", 1, 2),
    ("delayed-append", "any-append-cuts", "committed is immutable", 9, 3),
]
LONG_CASES = [
    ("disk-stall-leader", "leader-with-stuck-disk-stays", LIVENESS, 4, 3),
    ("power-cut", "count-own-unsynced", "commit quorum", 4, 3),
]


def shrunk(text: str, seed: int, runner: CandidateRunner | None = None, runs: int = 2000) -> Shrinker:
    shrinker = Shrinker(text, seed, runner or CandidateRunner(), Budget(runs), lambda _: None)
    shrinker.run()
    return shrinker


def padded(name: str) -> str:
    """Return a bundled scenario with unrelated steps prepended, unless it depends on exact log indexes or bytes."""
    text = (SCENARIOS / f"{name}.yaml").read_text()
    head, _, steps = text.partition("steps:\n")
    return text if name in EXACT else f"{head}steps:\n{NOISE}{steps}"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "mutant", "failed_check", "steps", "servers"),
    [*CASES, *(pytest.param(*case, marks=pytest.mark.soak) for case in LONG_CASES)],
)
def test_mutant_failure_shrinks_to_a_few_steps(
    name: str, mutant: str, failed_check: str, steps: int, servers: int
) -> None:
    text, runner = padded(name), CandidateRunner(mutant)
    seed = next(seed for seed in range(20) if (found := runner.run(text, seed)) and found.failed_check == failed_check)
    best = shrunk(text, seed, runner, 60).best
    assert len(best.document["steps"]) <= steps, best.text
    assert best.result.condition.servers <= servers, best.text
    again = runner.run(best.text, best.result.seed)
    assert again is not None
    assert again.failed_check == failed_check
    healthy = run(best.text, best.result.seed)
    assert healthy is not None
    assert healthy.failed_check != failed_check, best.text


ASSERTIONS = """
name: demands
cluster: {nodes: 3}
settings: {fast_failover: false}
steps:
  - until: {leader: one}
    as: old
  - put: 5
  - crash: old
  - run: 300ms
  - check: {leader: one, not: [old]}
"""


def test_shrinking_does_not_make_an_assertion_harder_to_meet() -> None:
    """The assertion can't be checked sooner, with more servers down, or without the server to be replaced."""
    document = read(ASSERTIONS)
    first = run(write(document), 0)
    assert first is not None
    assert first.failed_check == "expectation"

    def same(steps: list[int], nodes: int = 3) -> bool:
        less = {**document, "cluster": {"nodes": nodes}, "steps": [document["steps"][number] for number in steps]}
        other = run(write(less), 0)
        assert other is not None
        return other.failed_check == first.failed_check and is_same_failure(first, other)

    assert same([0, 1, 2, 3, 4])
    assert same([0, 2, 3, 4])
    assert not same([0, 2, 4])
    assert not same([0, 3, 4])
    assert not same([0, 1, 2, 3, 4], nodes=5)
    assert [next(iter(step)) for step in shrunk(ASSERTIONS, 0).best.document["steps"]] == [
        "until",
        "crash",
        "run",
        "check",
    ]


def test_every_seed_that_fails_the_same_condition_is_counted() -> None:
    impossible = "name: x\nsteps: [{until: {leader: one}}, {put: 5}]\nexpect: {elections: {max: 0}}\n"
    assert shrunk(impossible, 1).count_failing_seeds(5) == 5


TWO_BUGS = """
class Counter:
    sample_requests = (b"one", ("count",))

    def __init__(self):
        self.count = 0

    def check_command(self, data): ...

    def apply(self, index, data):
        self.count += 1
        return 1 // (8 - self.count)

    def query(self, query):
        return self.count if self.count else {}["no command yet"]

    def snapshot(self):
        return iter([])

    def restore(self, state):
        yield

    replace = restore
"""


def test_different_exception_is_a_different_failure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without the first commands, the machine fails sooner, but because of its other bug."""
    (tmp_path / "two_bugs.py").write_text(TWO_BUGS)
    monkeypatch.chdir(tmp_path)
    steps = "[{until: {leader: one}}, {put: 4}, {get: {count: 1, every: 1ms}}, {put: 4}]"
    best = shrunk(f"name: x\nmachine: two_bugs.py:Counter\nsteps: {steps}\n", 1).best
    assert "ZeroDivisionError" in best.result.reason


STUCK = """
name: stuck
steps:
  - until: {leader: one}
    as: old
  - disk: {node: old, stall: forever}
  - put: 1
    via: old
    wait: false
  - until: {leader: one, not: [old]}
    within: 20s
"""


@pytest.mark.integration
def test_candidate_that_also_fails_without_the_mutant_is_rejected() -> None:
    """A leader that gets no requests can't tell that its disk has stalled."""
    runner, document = CandidateRunner("leader-with-stuck-disk-stays"), read(STUCK)
    idle = write(with_steps(document, [step for step in document["steps"] if "put" not in step]))
    assert [verb_of(step) for step in shrunk(STUCK, 0, runner, 20).best.document["steps"]] == [
        "until",
        "disk",
        "put",
        "until",
    ]
    first, without_the_put = runner.run(write(document), 0), runner.run(idle, 0)
    assert first is not None
    assert without_the_put is not None
    assert is_same_failure(first, without_the_put)
    with pytest.raises(DoesNotFail, match=r"seed 0 fails .* without the mutant leader-with-stuck-disk-stays"):
        shrunk(idle, 0, runner)


def test_candidate_cannot_lose_more_disks_than_the_quorum_tolerates() -> None:
    def result(text: str) -> RunResult:
        found = run(text, 1)
        assert found is not None
        return found

    lost = "name: x\ncluster: {nodes: %d}\nsteps:\n  - until: {leader: one}\n  - put: 2\n  - wipe: n1\n  - run: 1s\n"
    three, two = result(lost % 3), result(lost % 2)
    assert is_same_failure(three, three)
    assert not is_same_failure(three, two)


def test_clocks_stay_within_the_drift_that_leases_allow() -> None:
    text = """
name: x
settings: {lease_reads: true, fast_failover: false, max_clock_drift: 20%}
steps: [{run: 1s}]
"""
    with_bound, without = run(text, 1), run(text.replace(", max_clock_drift: 20%", ""), 1)
    assert with_bound is not None
    assert without is not None
    assert is_same_failure(with_bound, with_bound)
    assert not is_same_failure(with_bound, without)


def test_passing_run_is_not_shrunk() -> None:
    with pytest.raises(DoesNotFail, match="seed 4"):
        shrunk("name: x\nsteps:\n  - until: {leader: one}\n", 4)
    with pytest.raises(DoesNotFail, match="seed 4"):
        shrunk("name: x\nsteps:\n  - heal: all\n", 4)


@pytest.mark.integration
def test_shrinking_is_deterministic() -> None:
    text = (SCENARIOS / "stale-vote-reply.yaml").read_text()
    one, two = (
        result_of(shrunk(text, 0, CandidateRunner("late-grants-counted"), 10), "x.yaml", None).text for _ in range(2)
    )
    assert one == two


@pytest.mark.integration
def test_best_result_is_kept_when_the_budget_runs_out() -> None:
    runner = CandidateRunner("commit-prior-term")
    text = (SCENARIOS / "figure-8.yaml").read_text()
    few, some = shrunk(text, 0, runner, 1), shrunk(text, 0, runner, 24)
    assert len(some.best.document["steps"]) < len(few.best.document["steps"]) < len(few.start["steps"])
    assert some.best.result.failed_check == "commit quorum"
    assert 1 <= some.count_failing_seeds(2) <= 2
