"""Runs every case against real servers."""

from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

import pytest
from _pytest.mark import ParameterSet

from tests.http.cases.case import Case, all_cases
from tests.http.cases.match import Mismatch
from tests.http.cases.pending import PENDING
from tests.http.cases.play import play, world_of
from tests.http.cases.states import States, Unavailable
from tests.network.helpers import reserved_ports

pytestmark = pytest.mark.live

CASES = all_cases()
PARALLEL_STARTS = 4  # clusters that start in parallel: their servers mostly wait


def _param(case: Case) -> ParameterSet:
    """A pending case must fail with a Mismatch or Unavailable; if it passes, it must be removed from the list."""
    why = PENDING.get(case.id)
    marks = [pytest.mark.xfail(strict=True, reason=why, raises=(Mismatch, Unavailable))] if why else []
    return pytest.param(case, id=case.id, marks=marks)


PARAMS = [_param(case) for case in CASES]


@pytest.fixture(scope="module")
def states(tmp_path_factory: pytest.TempPathFactory) -> Iterator[States]:
    with reserved_ports(1) as [closed_port]:
        states = States(tmp_path_factory.mktemp("worlds"), closed_port)
        yield states
        states.close()


@pytest.fixture(scope="module")
def waiting(states: States, request: pytest.FixtureRequest) -> Iterator[dict[str, Future[None]]]:
    """Runs the slow cases in parallel with the others, and builds all states in the background."""
    params = [item.callspec.params.get("case") for item in request.session.items if hasattr(item, "callspec")]
    selected = [case for case in params if isinstance(case, Case)]
    slow = [case for case in selected if case.waits]
    with ThreadPoolExecutor(PARALLEL_STARTS) as builders, ThreadPoolExecutor(max(1, len(slow))) as pool:
        for world in dict.fromkeys(world_of(case) for case in selected):
            builders.submit(states.world, *world)  # a failure is reported by the cases that need the state
        yield {case.id: pool.submit(play, case, states) for case in slow}


@pytest.mark.parametrize("case", PARAMS)
def test_case(case: Case, states: States, waiting: dict[str, Future[None]]) -> None:
    if case.waits:
        waiting[case.id].result()
    else:
        play(case, states)


def test_pending_cases_exist() -> None:
    assert PENDING.keys() <= {case.id for case in CASES}


def test_case_ids_are_unique() -> None:
    assert len({case.id for case in CASES}) == len(CASES)
