"""Regular expressions run in a limited number of processes, which don't outlive their request or server."""

import asyncio
import os
import signal
import socket
import sys
from types import SimpleNamespace

import pytest
import uvloop

from raftsim.http.endpoints.variable_pages import ListOptions, variable_page
from raftsim.http.errors import HttpError
from raftsim.http.filters import worker_pool
from raftsim.http.filters.request_filter import RequestFilter
from raftsim.http.params import read_params
from raftsim.http.query import parse_query
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import read_rules
from raftsim.network.time_slices import TimeSlices

SLOW = "[ab]{999}" * 20 + "c"  # Each character of a value costs up to 20,000 steps.
LONG = "a" * 500_000


@pytest.fixture
def started(monkeypatch):
    """A queue of the processes that have started."""
    processes = asyncio.Queue()
    create = asyncio.create_subprocess_exec

    async def record(*args, **options):
        process = await create(*args, **options)
        processes.put_nowait(process)
        return process

    monkeypatch.setattr(asyncio, "create_subprocess_exec", record)
    return processes


@pytest.fixture
async def pool(started):
    pool = worker_pool.WorkerPool(TimeSlices(), enabled=True)
    yield pool
    await pool.close()
    while not started.empty():
        assert started.get_nowait().returncode is not None


async def select(pool, pattern, *paths):
    work = RequestFilter(f"Path matches `{pattern}`").select([{"Path": path} for path in paths])
    return [record["Path"] for record in await pool.run(work)]


async def test_concurrent_requests_share_workers(pool, started, monkeypatch):
    monkeypatch.setitem(sys.modules, "re2", None)  # The server's process must not even compile a pattern.
    paths = [f"\xe9\n{number}" for number in range(300)]
    results = await asyncio.gather(*(select(pool, f"({digit})+$", *paths) for digit in range(10)))
    assert results == [paths[digit::10] for digit in range(10)]
    assert started.qsize() == worker_pool.MAX_WORKERS


async def test_slow_batch_continues_in_later_turns(pool):
    assert await select(pool, f"^b|{SLOW}", *[LONG[:4000], "b"] * 3) == ["b"] * 3


async def test_invalid_pattern_is_rejected_without_records(pool):
    with pytest.raises(HttpError, match=r"400 .* invalid regular expression"):
        await pool.run(RequestFilter("Path matches `[`").validate())


async def test_cpu_limit(pool, monkeypatch):
    monkeypatch.setattr(worker_pool, "MAX_CPU_S", 0.1)
    with pytest.raises(HttpError, match=r"400 .* more than 0.1 s of CPU time"):
        await select(pool, SLOW, LONG)


async def test_canceled_request_kills_its_worker(pool, started):
    slow = asyncio.create_task(select(pool, SLOW, LONG))
    worker = await started.get()
    assert await select(pool, "a", "a", "b") == ["a"]
    slow.cancel()
    await asyncio.wait([slow])
    assert worker.returncode is not None


@pytest.mark.linux
@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
@pytest.mark.parametrize("iterations", range(2, 13))
def test_cancellation_at_any_point_releases_only_the_worker(new_loop, iterations, started):
    async def cancel_and_open_files(files):
        pool = worker_pool.WorkerPool(TimeSlices(), enabled=True)
        slow = asyncio.create_task(select(pool, SLOW, LONG))
        for _ in range(iterations):
            await asyncio.sleep(0)
        slow.cancel()
        for _ in range(20):  # Like new connections, these reuse the numbers of the files that were just closed.
            await asyncio.sleep(0)
            files += [os.open(os.devnull, os.O_RDONLY) for _ in range(4)]
        with pytest.raises(asyncio.CancelledError):
            await slow
        assert started.get_nowait().returncode == -signal.SIGKILL

    files = []
    with asyncio.Runner(loop_factory=new_loop) as runner:
        runner.run(cancel_and_open_files(files))
    for fd in files:
        os.close(fd)  # This fails if the file was already closed.


async def test_killed_workers_are_replaced(pool, started):
    slow = asyncio.create_task(select(pool, SLOW, LONG))
    (await started.get()).kill()
    with pytest.raises(HttpError, match="500 the filter's process exited"):
        await slow
    assert await select(pool, "a", "a") == ["a"]
    idle = await started.get()
    idle.kill()
    await idle.wait()
    assert await select(pool, "a", "a") == ["a"]


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
def test_worker_that_exits_before_its_first_batch_is_reported(new_loop, monkeypatch):
    create = asyncio.create_subprocess_exec

    async def create_and_kill(*args, **options):
        process = await create(*args, **options)
        process.kill()
        await process.communicate(b"")
        return process

    monkeypatch.setattr(asyncio, "create_subprocess_exec", create_and_kill)
    pool = worker_pool.WorkerPool(TimeSlices(), enabled=True)
    with asyncio.Runner(loop_factory=new_loop) as runner, pytest.raises(HttpError, match="process exited with code"):
        runner.run(select(pool, "a", "a"))


async def test_busy_worker_exits_if_its_parent_is_not_the_server(pool, monkeypatch):
    monkeypatch.setattr(worker_pool, "os", SimpleNamespace(getpid=os.getppid, set_blocking=os.set_blocking))
    with pytest.raises(HttpError, match="exited with code 0"):
        await select(pool, SLOW, *[LONG[:4000]] * 1000)


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
@pytest.mark.usefixtures("unusual_interpreter")
def test_unusual_interpreter(new_loop):
    pool = worker_pool.WorkerPool(TimeSlices(), enabled=True)
    with asyncio.Runner(loop_factory=new_loop) as runner:
        try:
            assert runner.run(select(pool, "a", "a", "b")) == ["a"]
        finally:
            runner.run(pool.close())


async def test_failure_to_start_is_reported(pool, monkeypatch, tmp_path):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "executable", str(tmp_path / "missing"))
        for _ in range(worker_pool.MAX_WORKERS):
            with pytest.raises(HttpError, match="500 can't start a process"):
                await select(pool, "a", "a")
    assert await select(pool, "a", "a") == ["a"]


@pytest.mark.parametrize(("name", "value"), [("frozen", True), ("executable", None)])
async def test_program_without_an_interpreter_starts_nothing(pool, started, monkeypatch, name, value):
    monkeypatch.setattr(sys, name, value, raising=False)
    with pytest.raises(HttpError, match=r"500 .* isn't a Python interpreter"):
        await select(pool, "a", "a")
    assert started.empty()


@pytest.mark.parametrize("new_loop", [asyncio.new_event_loop, uvloop.new_event_loop], ids=["asyncio", "uvloop"])
def test_worker_does_not_keep_an_inheritable_socket_open(new_loop):
    pool = worker_pool.WorkerPool(TimeSlices(), enabled=True)
    inheritable, peer = socket.socketpair()
    with asyncio.Runner(loop_factory=new_loop) as runner, inheritable, peer:
        inheritable.set_inheritable(True)
        try:
            assert runner.run(select(pool, "a", "a")) == ["a"]
            inheritable.close()
            assert peer.recv(1, socket.MSG_DONTWAIT) == b""
        finally:
            runner.run(pool.close())


async def test_half_closed_client_has_limited_time(pool, monkeypatch):
    def run(pattern):
        work = RequestFilter(f"Path matches `{pattern}`").select([{"Path": LONG}])
        return pool.run(work, lambda callback: callback and callback())

    monkeypatch.setattr(worker_pool, "MAX_HALF_CLOSED_S", 200)
    assert await run("a")
    monkeypatch.setattr(worker_pool, "MAX_HALF_CLOSED_S", 0.01)
    with pytest.raises(HttpError, match="408 the filter was canceled"):
        await run(SLOW)


async def list_variables(pool, access, pattern, paths):
    variables = [{"Namespace": "default", "Path": path} for path in paths]
    options = ListOptions(access, RequestFilter(f"Path matches `{pattern}`"), pretty=False)
    return b"".join(await pool.run(variable_page(variables, options, read_params(parse_query("")), {}).body))


def anonymous_access(path):
    rules = read_rules(f'namespace "default" {{ variables {{ path "{path}" {{ capabilities = ["list"] }} }} }}')
    return Access(policies={"anonymous": rules})


def slow_to_compile(repetitions):
    return "a{0,1000}" * repetitions


async def test_slow_compilation_is_stopped_unless_the_client_may_list_a_variable(pool, started):
    assert await list_variables(pool, anonymous_access("public"), slow_to_compile(50), ["secret"]) == b"[]"
    assert started.get_nowait().returncode == -signal.SIGVTALRM
    assert await select(pool, "a", "a", "b") == ["a"]


async def test_invalid_pattern_is_rejected_even_if_the_list_is_empty(pool):
    with pytest.raises(HttpError, match=r"400 .* invalid regular expression"):
        await list_variables(pool, anonymous_access("public"), "(", [])


@pytest.mark.parametrize(("pattern", "count"), [(slow_to_compile(20) + "b", 1), (SLOW, 200)], ids=["compile", "match"])
async def test_slow_filter_works_on_what_the_anonymous_policy_allows(pool, pattern, count):
    assert await list_variables(pool, anonymous_access("*"), pattern, ["a" * 16] * count) == b"[]"


async def test_slow_invalid_pattern_is_rejected_once_there_is_a_variable(pool):
    work = RequestFilter(f"Path matches `{slow_to_compile(30)}` and Path matches `(`")
    await pool.run(work.validate())
    with pytest.raises(HttpError, match=r"400 .* invalid regular expression"):
        await pool.run(work.select([{"Path": "a"}]))
