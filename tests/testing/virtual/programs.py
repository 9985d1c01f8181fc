"""Programs from the documentation of asyncio and threading give the same results in virtual and real time.

Each program returns orders and results, never durations.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from raftsim.testing import simulate

MAX_REAL_RUNS = 10

Program = Callable[[], Coroutine[Any, Any, object]]
PROGRAMS: defaultdict[str, list[Program]] = defaultdict(list)  # by the module that has them


def program(function: Program) -> Program:
    PROGRAMS[function.__module__].append(function)
    return function


def compare_with_real_time(program: Program) -> None:
    """Check that every seed gives the same result, and that the program also produces that result in real time.

    A stall between two steps can reorder timers in real time, so one matching real run is enough. A result that real
    time never produces still fails.
    """
    virtual_results = [simulate(lambda _: program(), seed) for seed in range(3)]
    expected = virtual_results[0]
    assert expected
    assert all(result == expected for result in virtual_results), f"the seeds disagree: {virtual_results}"

    real_results: list[object] = []
    for _ in range(MAX_REAL_RUNS):
        try:
            real_result = asyncio.run(program())
        except (Exception, pytest.fail.Exception) as error:  # noqa: BLE001
            real_result = error  # reordered timers can also trip a program's own checks
        if real_result == expected:
            return
        real_results.append(real_result)
    pytest.fail(f"no real run matched the virtual result {expected!r}: {real_results}")
