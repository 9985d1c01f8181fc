"""Random schedules of faults. Each is drawn from its seed, which is enough to repeat a failure."""

import sys
from collections import Counter
from collections.abc import Iterable
from functools import cache

import pytest

from raftsim.bughunt.swarm.coverage import RARE
from raftsim.check.violation import InvariantViolated
from raftsim.trace.digest import Digest
from tests import hashseeds, interpreters
from tests.depth import scaled
from tests.sim.chaos import Chaos
from tests.sim.shorts import short

SEEDS = range(scaled(25, at_least=25))
CURRENT_PYTHON = ".".join(map(str, sys.version_info[:2]))


@cache
def completed_run(seed: int) -> Chaos:
    chaos = Chaos(seed)
    chaos.run_and_recover(15)
    return chaos


@pytest.mark.parametrize("seed", SEEDS)
def test_safety_and_liveness_under_random_faults(seed: int) -> None:
    completed_run(seed)


def test_short_runs() -> None:
    sweep(range(10_000, 10_000 + scaled(30)), for_s=2)


def sweep(seeds: Iterable[int], for_s: float) -> None:
    for seed in seeds:
        try:
            Chaos(seed).run_and_recover(for_s)
        except (AssertionError, InvariantViolated) as error:
            raise AssertionError(f"seed {seed}: {error}") from error


def test_the_sweep_is_not_vacuous() -> None:
    """The seeds above show every kind of outcome, loss, and change."""
    outcomes: set[str] = set()
    seen: Counter[str] = Counter()
    dropped: set[str] = set()
    terms = 0
    for chaos in map(completed_run, SEEDS):
        outcomes.update(chaos.outcomes)
        seen.update(chaos.seen)
        dropped.update(chaos.world.network.dropped)
        terms += len(chaos.slow_invariants.leaders)
    assert outcomes == {"ok", "refused", "unknown"}
    assert dropped >= {"cut", "loss", "down"}
    assert terms > 24
    assert all(seen[rare] > 3 for rare in RARE), seen


# Same seed, same run: in one process, and in two with different hash seeds.


def digest(seed: int) -> str:
    found = Digest()
    Chaos(seed, found).run_and_recover(5)
    return found.hexdigest()


def test_run_is_independent_of_hash_seed() -> None:
    seeds = range(11, 14)
    program = f"from tests.sim.test_chaos import digest\nfor seed in {seeds}: print(digest(seed))"
    one, other = hashseeds.outputs(program)
    assert one == other
    assert len(set(one)) == len(seeds)


@pytest.mark.parametrize("count", [8, pytest.param(200, marks=pytest.mark.soak)])
@pytest.mark.parametrize(
    "version",
    [
        pytest.param(version, marks=() if version == CURRENT_PYTHON else pytest.mark.downloads)
        for version in interpreters.SUPPORTED
    ],
)
def test_run_is_identical_across_python_versions(version: str, count: int) -> None:
    """Each interpreter runs in a separate process, with a different hash seed."""
    path = sys.executable if version == CURRENT_PYTHON else interpreters.others().get(version)
    if path is None:
        pytest.skip(f"Python {version} isn't installed")
    program = f"from tests.sim.shorts import short\nfor seed in range({count}): print(short(seed))"
    found, error = interpreters.lines(path, program, version.replace(".", ""))
    assert found == expected(count), error


@cache
def expected(count: int) -> list[str]:
    return [short(seed) for seed in range(count)]
