"""Programs with timers, tasks and locks give the same results in virtual and real time."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import suppress

import pytest

from tests.testing.virtual.programs import PROGRAMS, Program, compare_with_real_time, program


@pytest.mark.parametrize("program", PROGRAMS[__name__])
def test_virtual_time_matches_real_time(program: Program) -> None:
    compare_with_real_time(program)


# timers and tasks


@program
async def equal_timers() -> object:
    notes: list[int] = []

    async def note(number: int) -> None:
        await asyncio.sleep(0.01)
        notes.append(number)

    await asyncio.gather(*map(note, range(8)))
    return notes


@program
async def callbacks() -> object:
    loop, notes = asyncio.get_running_loop(), list[str]()
    loop.call_later(0.05, notes.append, "later")
    loop.call_later(0, notes.append, "immediately")
    loop.call_at(loop.time() + 0.03, notes.append, "at")
    loop.call_soon(notes.append, "soon")
    loop.call_later(0.04, notes.append, "never").cancel()
    loop.call_soon_threadsafe(notes.append, "from a thread")
    await asyncio.sleep(0.1)
    return notes


@program
async def task_interleaving() -> object:
    notes = []

    async def count(name: str) -> None:
        for number in range(3):
            notes.append((name, number))
            await asyncio.sleep(0)

    await asyncio.gather(count("a"), count("b"))
    return notes


@program
async def busy_waiting() -> object:
    """Busy-wait by yielding to the loop, and then by reading the clock."""
    notes: list[str] = []
    asyncio.get_running_loop().call_later(0.02, notes.append, "timer")
    while not notes:  # noqa: ASYNC110
        await asyncio.sleep(0)
    until = time.monotonic() + 0.02
    while time.monotonic() < until:
        pass
    return notes


@program
async def timeouts() -> object:
    notes = []
    try:
        async with asyncio.timeout(0.01) as timeout:
            await asyncio.sleep(60)
    except TimeoutError:
        notes.append(timeout.expired())
    async with asyncio.timeout(0.01) as timeout:
        timeout.reschedule(None)
        await asyncio.sleep(0.03)
    return [*notes, timeout.expired()]


@program
async def wait_for() -> object:
    notes = []

    async def work() -> None:
        try:
            await asyncio.sleep(60)
        finally:
            await asyncio.sleep(0.01)
            notes.append("cleaned up")

    try:
        await asyncio.wait_for(work(), 0.01)
    except TimeoutError:
        notes.append("timeout")
    return notes, await asyncio.wait_for(asyncio.sleep(0.01, "done"), None)


@program
async def gathered_errors() -> object:
    async def fail(after_s: float) -> None:
        await asyncio.sleep(after_s)
        raise ValueError(after_s)

    results = await asyncio.gather(fail(0.03), asyncio.sleep(0.01, "fine"), fail(0.01), return_exceptions=True)
    others = asyncio.create_task(asyncio.sleep(0.03, "continues"))
    with pytest.raises(ValueError, match=r"0\.01"):
        await asyncio.gather(fail(0.01), others)
    return list(map(str, results)), await others


@program
async def task_group() -> object:
    notes = []

    async def work(name: str) -> None:
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError:
            notes.append(name)
            raise

    async def fail() -> None:
        await asyncio.sleep(0.01)
        raise KeyError("one")

    try:
        async with asyncio.TaskGroup() as group:
            for name in "abc":
                group.create_task(work(name))
            group.create_task(fail())
    except* KeyError as errors:
        notes.append(repr(errors.exceptions))
    return sorted(notes)  # a group cancels its tasks in any order


@program
async def cancellation() -> object:
    notes: list[object] = []

    async def work() -> str:
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError as error:
            task = asyncio.current_task()
            assert task is not None
            notes.extend([error.args, task.cancelling(), task.uncancel()])
        return "continued"

    task = asyncio.create_task(work())
    await asyncio.sleep(0)
    return task.cancel("enough"), await task, notes, task.cancelled(), task.cancel()


@program
async def shield() -> object:
    inner = asyncio.create_task(asyncio.sleep(0.03, "inner"))
    outer = asyncio.ensure_future(asyncio.shield(inner))
    await asyncio.sleep(0)
    outer.cancel()
    with suppress(asyncio.CancelledError):
        await outer
    return outer.cancelled(), inner.done(), await inner


@program
async def completion() -> object:
    tasks = [asyncio.create_task(asyncio.sleep(after_s, after_s)) for after_s in (0.09, 0.01, 0.05)]
    done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    timed_out, _ = await asyncio.wait([tasks[0]], timeout=0)
    return [len(done), len(pending), len(timed_out)], [await one for one in asyncio.as_completed(tasks)]


@program
async def task_listing() -> object:
    await asyncio.to_thread(time.sleep, 0.01)
    return len(asyncio.all_tasks()), asyncio.current_task() in asyncio.all_tasks()


@program
async def generators_are_closed() -> object:
    notes = []

    async def count() -> AsyncIterator[int]:
        try:
            yield 1
            yield 2
        finally:
            await asyncio.sleep(0.01)
            notes.append("closed")

    async for _ in count():
        break
    await asyncio.sleep(0.05)
    return notes


@program
async def callback_errors() -> object:
    notes: list[str] = []
    loop = asyncio.get_running_loop()
    loop.set_exception_handler(lambda _, context: notes.append(repr(context["exception"])))
    loop.call_soon(int, "x")
    await asyncio.sleep(0)
    loop.set_exception_handler(None)
    return notes


# synchronization


@program
async def queues() -> object:
    notes = []
    line: asyncio.Queue[int] = asyncio.Queue(maxsize=2)

    async def produce() -> None:
        for number in range(5):
            await line.put(number)
            notes.append(f"put {number}")

    async def consume() -> None:
        while True:
            number = await line.get()
            await asyncio.sleep(0.001)
            notes.append(f"got {number}")
            line.task_done()

    consumer = asyncio.create_task(consume())
    await produce()
    await line.join()
    consumer.cancel()
    ordered: asyncio.PriorityQueue[int] = asyncio.PriorityQueue()
    for number in (3, 1, 2):
        ordered.put_nowait(number)
    with pytest.raises(asyncio.QueueEmpty):
        line.get_nowait()
    return notes, [await ordered.get() for _ in range(3)]


@program
async def events_and_conditions() -> object:
    notes = []
    event, condition = asyncio.Event(), asyncio.Condition()

    async def wait(number: int) -> None:
        await event.wait()
        notes.append(("event", number))
        async with condition:
            await condition.wait()
            notes.append(("condition", number))

    tasks = [asyncio.create_task(wait(number)) for number in range(4)]
    await asyncio.sleep(0.01)
    event.set()
    await asyncio.sleep(0.01)
    for number in (2, 4):
        async with condition:
            condition.notify(number)
            notes.append(("notify", number))
        await asyncio.sleep(0.01)
    await asyncio.gather(*tasks)
    return notes


@program
async def locks_semaphores_and_barriers() -> object:
    notes = []
    lock, places, barrier = asyncio.Lock(), asyncio.BoundedSemaphore(2), asyncio.Barrier(4)

    async def work(number: int) -> None:
        async with places:
            notes.append(("in", number))
            await asyncio.sleep(0.001)
        async with lock:
            notes.append(("alone", number))
            await asyncio.sleep(0)
        notes.append(("together", await barrier.wait()))

    await asyncio.gather(*map(work, range(4)))
    with pytest.raises(ValueError, match="released too many times"):
        places.release()
    return notes
