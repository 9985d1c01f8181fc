"""Locks and queues that were created before a run wait in virtual time."""

import asyncio
import queue
import threading
import time
from collections.abc import Callable
from typing import Any

import pytest

from raftsim.testing import SimulationStalled, VirtualCluster, simulate
from raftsim.virtual.call_stacks import thread_frames


@pytest.mark.parametrize("create", [threading.Lock, threading.RLock, threading.Condition, threading.Semaphore])
def test_global_lock_provides_mutual_exclusion(create: Callable[[], Any]) -> None:
    lock = create()

    async def main(_: VirtualCluster) -> list[str]:
        steps: list[str] = []

        def hold() -> None:
            with lock:
                steps.append("enter")
                time.sleep(1)
                steps.append("exit")

        others = asyncio.gather(asyncio.to_thread(hold), asyncio.to_thread(hold))
        await asyncio.sleep(0.5)
        hold()
        await others
        return steps

    assert [simulate(main, seed) for seed in range(2)] == [["enter", "exit"] * 3] * 2


def test_condition_waits_for_the_notifier_to_release_the_lock() -> None:
    async def main(_: VirtualCluster) -> bool:
        condition = threading.Condition()

        def notify() -> None:
            with condition:
                condition.notify()
                time.sleep(1)

        with condition, condition:
            threading.Thread(target=notify).start()
            return condition.wait(5)

    assert simulate(main)


@pytest.mark.parametrize("create_lock", [threading.Lock, threading.RLock])
def test_global_condition_waits_for_its_lock(create_lock: Callable[[], Any]) -> None:
    condition = threading.Condition(create_lock())

    def notify() -> None:
        with condition:
            condition.notify()
            time.sleep(1)

    async def main(_: VirtualCluster) -> bool:
        threading.Thread(target=notify).start()
        await asyncio.sleep(0.5)
        condition.acquire()
        threading.Thread(target=notify).start()
        was_notified = condition.wait(5)
        condition.release()
        return was_notified

    assert simulate(main)


def test_global_simple_queue_waits_in_virtual_time() -> None:
    items: queue.SimpleQueue[str] = queue.SimpleQueue()

    async def main(cluster: VirtualCluster) -> str:
        cluster.after(2, items.put, "item")
        with pytest.raises(queue.Empty):
            items.get(timeout=1)
        return items.get(timeout=2)

    assert simulate(main) == "item"


@pytest.mark.parametrize("on_thread", [False, True])
def test_lock_that_is_never_released_fails_with_its_location(on_thread: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    lock = threading.Lock()
    lock.acquire()

    def acquire() -> bool:
        return lock.acquire()

    async def main(_: VirtualCluster) -> bool:
        return await asyncio.to_thread(acquire) if on_thread else acquire()

    monkeypatch.setattr("raftsim.virtual.locks.OUTSIDE_HOLDER_S", 0.01)
    with pytest.raises(
        SimulationStalled, match=f"test_locks.py:{acquire.__code__.co_firstlineno + 1}.*waiting for a lock"
    ):
        simulate(main, limit_s=5)


def test_virtual_time_pauses_while_outside_thread_holds_lock(monkeypatch: pytest.MonkeyPatch) -> None:
    lock, is_over, test_thread = threading.Lock(), threading.Event(), threading.get_ident()

    def release_when_needed() -> None:
        while not is_over.wait(0.01):
            if any(frame.f_code is acquire.__code__ for frame in thread_frames(test_thread)):
                lock.release()
                return

    def acquire() -> None:
        lock.acquire()

    async def main(cluster: VirtualCluster) -> list[str]:
        actions: list[str] = []
        cluster.after(0.001, actions.append, "time has passed")
        acquire()
        return actions

    monkeypatch.setattr("raftsim.virtual.locks.OUTSIDE_HOLDER_S", 60)
    lock.acquire()
    threading.Thread(target=release_when_needed).start()
    try:
        assert simulate(main) == []
    finally:
        is_over.set()
