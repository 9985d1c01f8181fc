"""The comparison with real time tolerates a disturbed run, but still detects real differences."""

import asyncio
import itertools

import pytest

from raftsim.virtual.event_loop import VirtualLoop
from tests.testing.virtual.programs import compare_with_real_time


def is_virtual() -> bool:
    return isinstance(asyncio.get_running_loop(), VirtualLoop)


def test_disturbed_real_runs_are_retried() -> None:
    real_runs = itertools.count()

    async def program() -> str:
        if is_virtual():
            return "usual order"
        run = next(real_runs)
        if run == 0:
            raise TimeoutError
        return "unusual order" if run == 1 else "usual order"

    compare_with_real_time(program)


def test_result_that_real_time_never_produces_fails() -> None:
    async def program() -> str:
        return "virtual" if is_virtual() else "real"

    with pytest.raises(pytest.fail.Exception, match="no real run matched"):
        compare_with_real_time(program)


def test_result_that_varies_between_seeds_fails() -> None:
    runs = itertools.count(1)

    async def program() -> int:
        return next(runs)

    with pytest.raises(AssertionError, match="the seeds disagree"):
        compare_with_real_time(program)
