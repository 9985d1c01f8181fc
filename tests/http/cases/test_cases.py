"""Runs every case against real servers."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

import pytest
from _pytest.mark import ParameterSet

from tests.http.cases.case import Case, all_cases
from tests.http.cases.match import Mismatch
from tests.http.cases.pending import PENDING
from tests.http.cases.play import play, world_of
from tests.http.cases.states import States, Unavailable

pytestmark = pytest.mark.live

CASES = all_cases()
COMMON = {("single", 3), ("three", 3), ("no-leader", 3), ("acl", 3)}  # most cases are about these states
BUILT_AT_ONCE = 4  # clusters that start in parallel: their servers mostly wait


def _param(case: Case) -> ParameterSet:
    """A pending case must fail with a Mismatch or Unavailable; if it passes, it must be removed from the list.

    A case is slow if clusters have to be started for it and a few others.
    """
    why = PENDING.get(case.id)
    marks = [pytest.mark.xfail(strict=True, reason=why, raises=(Mismatch, Unavailable))] if why else []
    if world_of(case) not in COMMON:
        marks.append(pytest.mark.integration)
    return pytest.param(case, id=case.id, marks=marks)


PARAMS = [_param(case) for case in CASES]


@pytest.fixture(scope="module")
def states(tmp_path_factory: pytest.TempPathFactory) -> Iterator[States]:
    states = States(tmp_path_factory.mktemp("worlds"))
    yield states
    states.close()


@pytest.fixture(scope="module")
def waiting(states: States, request: pytest.FixtureRequest) -> Iterator[dict[str, Future[None]]]:
    """Runs the slow cases in parallel with the others, and builds all states in the background."""
    params = [item.callspec.params.get("case") for item in request.session.items if hasattr(item, "callspec")]
    selected = [case for case in params if isinstance(case, Case)]
    slow = [case for case in selected if case.waits]
    with ThreadPoolExecutor(BUILT_AT_ONCE) as builders, ThreadPoolExecutor(max(1, len(slow))) as pool:
        for world in dict.fromkeys(world_of(case) for case in selected):
            builders.submit(states.world, *world)  # a failure is reported by the cases that need the state
        yield {case.id: pool.submit(play, case, states) for case in slow}


@pytest.mark.parametrize("case", PARAMS)
def test_case(case: Case, states: States, waiting: dict[str, Future[None]]) -> None:
    if case.waits:
        waiting[case.id].result()
    else:
        play(case, states)


def test_only_cases_are_pending() -> None:
    assert PENDING.keys() <= {case.id for case in CASES}


def test_no_two_cases_have_the_same_name() -> None:
    assert len({case.id for case in CASES}) == len(CASES)
