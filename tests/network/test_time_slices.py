"""Long jobs on the event loop: other tasks keep running, and short jobs don't wait for long ones."""

import asyncio
from itertools import groupby
from time import thread_time

import pytest

from raftsim.machine.base import Slices
from raftsim.network import time_slices
from raftsim.network.time_slices import TimeSlices
from tests.call_count import counted_calls


def busy(ms: float, name: str = "") -> Slices[str]:
    """Uses this much CPU time, in steps of a tenth of a millisecond."""
    for _ in range(round(10 * ms)):
        until = thread_time() + 0.0001
        while thread_time() < until:
            pass
        yield
    return name


async def test_long_jobs_do_not_starve_other_tasks(monkeypatch: pytest.MonkeyPatch) -> None:
    iterations = await FakeCpu(monkeypatch, load=1).run(a=80, b=80, c=80, d=80)
    assert max(map(len, iterations)) <= 16  # two slices


async def test_canceled_and_failed_jobs_do_not_affect_other_jobs() -> None:
    def failing() -> Slices[str]:
        yield from busy(10)
        raise ValueError("no")

    slices = TimeSlices()
    cancelled, failed, other = (asyncio.create_task(slices.run(work)) for work in (busy(1e6), failing(), busy(20, "x")))
    await asyncio.sleep(0.01)
    cancelled.cancel()
    with pytest.raises(ValueError, match="no"):
        await failed
    assert await other == "x"
    with pytest.raises(asyncio.CancelledError):
        await cancelled


STEP_S = 2**-12  # a power of two, so that sums are exact


class FakeCpu:
    """Runs jobs on a fake clock, with slices of 8 steps and turns of 32. `load` is the wall time per CPU second."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, load: int) -> None:
        self._load = load
        self._steps = ""
        monkeypatch.setattr(time_slices, "time", self)
        monkeypatch.setattr(time_slices, "SLICE_S", 8 * STEP_S)
        monkeypatch.setattr(time_slices, "TURN_S", 32 * STEP_S)

    def thread_time(self) -> float:
        return 100 + len(self._steps) * STEP_S

    def perf_counter(self) -> float:
        return 5000 + len(self._steps) * STEP_S * self._load

    async def run(self, **steps: int) -> list[str]:
        """Run jobs with one-letter names, and return the steps that ran in each busy event loop iteration."""
        slices = TimeSlices()
        jobs = asyncio.gather(*(slices.run(self._job(name, count)) for name, count in steps.items()))
        iterations = []
        for _ in range(100):
            start = len(self._steps)
            await asyncio.sleep(0)
            iterations.append(self._steps[start:])
        assert jobs.result() == list(steps)
        return list(filter(None, iterations))

    def _job(self, name: str, steps: int) -> Slices[str]:
        for _ in range(steps):
            self._steps += name
            yield
        return name


@pytest.mark.parametrize("load", [1, 3])
async def test_new_jobs_share_one_slice_of_cpu_time(monkeypatch: pytest.MonkeyPatch, load: int) -> None:
    assert await FakeCpu(monkeypatch, load).run(a=3, b=3, c=5, d=6, e=2) == ["aaabbbcc", "cccddddd", "dee"]


@pytest.mark.parametrize("load", [1, 3])
async def test_short_jobs_finish_before_long_jobs(monkeypatch: pytest.MonkeyPatch, load: int) -> None:
    cpu = FakeCpu(monkeypatch, load)
    # Each long job fits in one turn, so it would finish first if the short jobs had to wait for a turn.
    monkeypatch.setattr(time_slices, "TURN_S", 400 * STEP_S)
    steps = "".join(await cpu.run(a=160, b=160, **dict.fromkeys("cdefghijkl", 3)))
    assert sorted(set(steps), key=steps.rindex)[-2:] == ["a", "b"]


@pytest.mark.parametrize("load", [1, 3])
async def test_long_jobs_take_turns(monkeypatch: pytest.MonkeyPatch, load: int) -> None:
    iterations = await FakeCpu(monkeypatch, load).run(a=100, b=100)
    assert max(map(len, iterations)) <= 16
    turns = [(name, len(list(steps))) for name, steps in groupby("".join(iterations))]
    assert turns[3:6] == [("b", 32), ("a", 32), ("b", 32)]  # after each job's first slice


async def test_cost_of_a_short_job_does_not_depend_on_how_many_are_waiting(monkeypatch: pytest.MonkeyPatch) -> None:
    async def calls_per_job(count: int) -> float:
        cpu, slices = FakeCpu(monkeypatch, load=1), TimeSlices()
        with counted_calls() as calls:
            await asyncio.gather(*(slices.run(cpu._job("a", 2)) for _ in range(count)))
        return calls.total / count

    assert await calls_per_job(1000) < 1.3 * await calls_per_job(100)
