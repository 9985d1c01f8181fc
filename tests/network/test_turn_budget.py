"""Calls that together exceed the budget are spread over several iterations of the event loop."""

import asyncio
from collections import Counter
from functools import partial

import pytest

from raftsim.network.turn_budget import BUDGET_S, TurnBudget


class Clock:
    now_s = 0.0

    def perf_counter(self):
        return self.now_s


@pytest.mark.parametrize("call", [TurnBudget.call, TurnBudget.call_soon])
@pytest.mark.parametrize("fails", [False, True])
async def test_calls_run_in_order_within_the_budget(call, fails):
    clock = Clock()
    budget = TurnBudget(clock)
    futures = [asyncio.Future() for _ in range(10)]
    turn = 0
    turns = {}

    def work(number):
        clock.now_s += 0.4 * BUDGET_S
        turns[number] = turn
        if fails:
            raise ValueError
        futures[number].set_result(number)

    for number, future in enumerate(futures):
        call(budget, future, partial(work, number))
    calls = asyncio.gather(*futures, return_exceptions=True)
    while not calls.done():
        turn += 1
        await asyncio.sleep(0)
    assert list(turns) == list(range(10))
    assert list(Counter(turns.values()).values()) == [3, 3, 3, 1]
    assert {type(result) for result in calls.result()} == {ValueError if fails else int}


async def test_earlier_iterations_do_not_split_a_batch():
    clock = Clock()
    budget = TurnBudget(clock)

    def work(future):
        clock.now_s += 0.3 * BUDGET_S
        future.set_result(None)

    for _ in range(3):
        batch = [asyncio.Future() for _ in range(3)]
        for future in batch:
            budget.call_soon(future, partial(work, future))
        await asyncio.sleep(0)
        assert all(future.done() for future in batch)


async def test_steps_never_run_inside_each_other():
    budget = TurnBudget(Clock())
    calls = []

    def outer():
        budget.call(asyncio.Future(), partial(calls.append, "inner"))
        calls.append("outer")

    budget.call(asyncio.Future(), outer)
    assert calls == ["outer", "inner"]


async def test_stop_iteration_fails_only_its_own_future():
    budget = TurnBudget(Clock())
    failing, other = asyncio.Future(), asyncio.Future()
    budget.call_soon(failing, partial(next, iter(())))
    budget.call_soon(other, partial(other.set_result, None))
    await other
    assert isinstance(failing.exception().__cause__, StopIteration)
