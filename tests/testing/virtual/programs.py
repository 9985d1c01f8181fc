"""Programs from the documentation of asyncio and threading end in virtual time as they do in real time.

Each program returns orders and results, never durations. A slow machine keeps the order of its timers.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine
from typing import Any

from raftsim.testing import simulate

Program = Callable[[], Coroutine[Any, Any, object]]
PROGRAMS: defaultdict[str, list[Program]] = defaultdict(list)  # by the module that has them


def program(function: Program) -> Program:
    PROGRAMS[function.__module__].append(function)
    return function


def compare_with_real_time(program: Program) -> None:
    real = asyncio.run(program())
    assert real
    for seed in range(3):
        virtual = simulate(lambda _: program(), seed)
        assert virtual == real, (seed, virtual, real)
