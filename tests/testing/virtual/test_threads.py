"""Programs with threads give the same results in virtual and real time."""

import asyncio
import contextvars
import queue
import threading
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest

from tests.testing.virtual.programs import PROGRAMS, Program, compare_with_real_time, program


@pytest.mark.parametrize("program", PROGRAMS[__name__])
def test_virtual_time_matches_real_time(program: Program) -> None:
    compare_with_real_time(program)


@program
async def thread_with_context() -> object:
    name: contextvars.ContextVar[str] = contextvars.ContextVar("name")
    name.set("mine")
    ends = await asyncio.gather(asyncio.to_thread(name.get), asyncio.to_thread(int, "x"), return_exceptions=True)
    return list(map(repr, ends))


@program
async def pool_with_one_thread() -> object:
    notes = []

    def work(name: str) -> None:
        notes.append(f"{name} starts")
        time.sleep(0.01)
        notes.append(f"{name} ends")

    with ThreadPoolExecutor(1, "worker") as pool:
        loop = asyncio.get_running_loop()
        await asyncio.gather(*(loop.run_in_executor(pool, work, name) for name in "abc"))
        blocks, waits = pool.submit(time.sleep, 0.01), pool.submit(work, "never")
        assert waits.cancel()
        with pytest.raises(CancelledError):
            waits.result()
        return notes, blocks.result(), pool.submit(lambda: threading.current_thread().name).result()


@program
async def queue_between_threads() -> object:
    line: queue.Queue[str] = queue.Queue()

    def put() -> None:
        time.sleep(0.05)
        line.put("item")

    got, _ = await asyncio.gather(asyncio.to_thread(line.get, timeout=30), asyncio.to_thread(put))
    with pytest.raises(queue.Empty):
        await asyncio.to_thread(line.get, timeout=0.01)
    return got


@program
async def primitives_between_threads() -> object:
    notes = []
    condition, barrier, places = threading.Condition(), threading.Barrier(3), threading.Semaphore(0)
    lock = threading.RLock()

    def work(number: int) -> None:
        barrier.wait()
        with lock, lock:
            time.sleep(0.001)
        with condition:
            notes.append(number)
            condition.notify()
        places.release()

    def collect() -> bool:
        with condition:
            return condition.wait_for(lambda: len(notes) == 3, timeout=30)

    found, *_ = await asyncio.gather(asyncio.to_thread(collect), *(asyncio.to_thread(work, one) for one in range(3)))
    return found, sorted(notes), [places.acquire(timeout=0.01) for _ in range(4)], threading.Event().wait(0.01)


@program
async def plain_threads() -> object:
    """Start a joined thread, a daemon thread, a failing thread, and a timer."""
    notes, stop = list[str](), threading.Event()

    def renew() -> None:
        while not stop.wait(0.01):
            notes[:] = ["renewed"]

    hook, threading.excepthook = threading.excepthook, lambda args: notes.append(repr(args.exc_value))
    try:
        renewing = threading.Thread(target=renew)
        renewing.start()
        threading.Thread(target=time.sleep, args=(0.1,), daemon=True).start()
        while not notes:  # the event loop is blocked, the thread is not
            time.sleep(0.01)  # noqa: ASYNC251
        stop.set()
        renewing.join()
        failing = threading.Thread(target=int, args=("x",))
        failing.start()
        failing.join()
        timer = threading.Timer(0.01, notes.append, ["timer"])
        timer.start()
        timer.join(30)
    finally:
        threading.excepthook = hook
    return notes, renewing.is_alive(), timer.is_alive()


@program
async def coroutine_from_a_thread() -> object:
    loop = asyncio.get_running_loop()

    def ask() -> object:
        answer = asyncio.run_coroutine_threadsafe(asyncio.sleep(0.01, "answer"), loop).result(30)
        return answer, asyncio.run(asyncio.sleep(0.01, "from a second loop"))

    return await asyncio.to_thread(ask)
