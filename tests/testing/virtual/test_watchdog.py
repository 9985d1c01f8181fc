"""A run ends when it's interrupted or stuck, but not while a debugger has stopped it."""

import asyncio
import io
import os
import pdb
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress

import pytest

from raftsim.testing import SimulationStalled, VirtualCluster, simulate

pytestmark = pytest.mark.integration


STALL_S = 0.5


def run_in(place: str, function: Callable[[], object]) -> None:
    async def call() -> None:
        function()

    async def main(cluster: VirtualCluster) -> None:
        if place == "test":
            function()
        elif place == "callback":
            asyncio.get_running_loop().call_soon(function)
        elif place == "task":
            task = asyncio.create_task(call())
            await asyncio.wait([task])
        elif place == "action":
            cluster.after(0, function)
        else:
            threading.Thread(target=function).start()
        await asyncio.sleep(1)

    simulate(main, limit_s=10)


everywhere = pytest.mark.parametrize("place", ["test", "callback", "task", "action", "thread"])
on_each_thread = pytest.mark.parametrize("place", ["test", "thread"])


@pytest.fixture
def time_out() -> Iterator[Callable[[], None]]:
    """Provide a function that triggers a timeout. It doesn't use SIGALRM, which belongs to this suite's own timeout."""

    def handle(*_: object) -> None:
        raise TimeoutError("out of real time")

    previous = signal.signal(signal.SIGVTALRM, handle)
    test_thread = threading.get_ident()
    yield lambda: signal.pthread_kill(test_thread, signal.SIGVTALRM)
    assert signal.signal(signal.SIGVTALRM, previous) is handle


@pytest.fixture
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.virtual.threads.MAX_STALL_S", STALL_S)
    monkeypatch.setattr("raftsim.virtual.watchdog.CLEANUP_S", STALL_S)


def spin() -> None:
    while True:
        abs(0)


@everywhere
def test_timeout_ends_the_run(place: str, time_out: Callable[[], None]) -> None:
    has_stopped = threading.Event()

    def work() -> None:
        try:
            time_out()
            spin()
        finally:
            has_stopped.set()

    with pytest.raises(TimeoutError, match="out of real time"):
        run_in(place, work)
    assert has_stopped.wait(60)


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("afterward", [int, spin])
def test_program_cannot_swallow_a_timeout(afterward: Callable[[], object], time_out: Callable[[], None]) -> None:
    def work() -> None:
        with suppress(BaseException):
            time_out()
        afterward()

    with pytest.raises(TimeoutError, match="out of real time"):
        run_in("test", work)


@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_timeout_in_a_finalizer_after_the_program_is_not_lost(time_out: Callable[[], None]) -> None:
    class Cycle:
        def __init__(self) -> None:
            self.itself = self

        def __del__(self) -> None:
            time_out()

    with pytest.raises(TimeoutError, match="out of real time"):
        run_in("test", Cycle)


@on_each_thread
@pytest.mark.usefixtures("time_out")
def test_timeout_does_not_leave_a_lock_held(place: str) -> None:
    lock = threading.Lock()

    def work() -> None:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0.005)
        while True:
            for _ in range(100):
                with lock:
                    abs(0)
            time.sleep(0)

    for _ in range(25):  # The timeout lands at a different point each time.
        with pytest.raises(TimeoutError, match="out of real time"):
            run_in(place, work)
        assert not lock.locked()


def test_pool_thread_stops_retrying_after_a_timeout(time_out: Callable[[], None]) -> None:
    attempts: list[str] = []

    def retry() -> None:
        while True:
            attempts.append("request")
            time.sleep(1)

    async def main(cluster: VirtualCluster) -> None:
        cluster.after(0.5, time_out)
        await asyncio.to_thread(retry)

    with pytest.raises(TimeoutError, match="out of real time"):
        simulate(main)
    assert attempts == ["request"]


@everywhere
def test_pytest_fail_ends_the_run(place: str) -> None:
    with pytest.raises(pytest.fail.Exception, match="from the program"):
        run_in(place, lambda: pytest.fail("from the program"))


def test_retry_loop_cannot_swallow_the_virtual_limit() -> None:
    def retry() -> None:
        while True:
            with suppress(Exception):
                time.sleep(1)

    with pytest.raises(SimulationStalled, match="within 10 s of virtual time"):
        run_in("test", retry)


@on_each_thread
@pytest.mark.usefixtures("impatient")
def test_call_that_blocks_in_real_time_fails_with_its_location(place: str) -> None:
    reader, writer = os.pipe()

    def read() -> None:
        os.read(reader, 1)

    try:
        with pytest.raises(
            SimulationStalled, match=f"of real time at .*test_watchdog.py:{read.__code__.co_firstlineno + 1}"
        ):
            run_in(place, read)
    finally:
        os.close(writer)
        os.close(reader)


@pytest.mark.usefixtures("impatient")
def test_long_computation_in_the_test_is_not_a_stall() -> None:
    async def main(_: VirtualCluster) -> str:
        end_s = time.thread_time() + 2 * STALL_S
        while time.thread_time() < end_s:
            pass
        return "done"

    assert simulate(main) == "done"


class SlowTypist(io.StringIO):
    """Input for a debugger that takes longer to arrive than a thread may stall."""

    def readline(self, *_: object) -> str:
        threading.Event().wait(1.5 * STALL_S)
        return super().readline()


@on_each_thread
@pytest.mark.usefixtures("impatient")
def test_breakpoint_is_not_a_stall(place: str) -> None:
    output = io.StringIO()
    commands = SlowTypist("p 'frozen' if time.time() == start else 'moving'\ncontinue\n")
    debugger = pdb.Pdb(stdin=commands, stdout=output, nosigint=True, readrc=False)

    def work() -> float:
        start = time.time()
        debugger.set_trace()
        return start

    run_in(place, work)
    assert "(Pdb) 'frozen'" in output.getvalue()
