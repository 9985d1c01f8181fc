"""A seed repeats a run, wherever the program's objects are in memory and whatever ran before."""

import asyncio
import concurrent.futures
import copy
import importlib
import os
import pickle
import queue
import random
import socket
import subprocess
import sys
import tempfile
import threading
import time
import uuid
import weakref
from abc import ABC
from concurrent import interpreters
from contextlib import closing, suppress
from typing import Generic, Protocol, TypeVar
from unittest import mock

import aiohttp
import pytest
from aiohttp import web

from raftsim.testing import OutsideSimulation, simulate
from raftsim.virtual import stable_hashes

NUMBERS = range(16)


async def note(order, number):
    order.append(number)


async def as_completed(_):
    order = []
    for task in asyncio.as_completed(note(order, number) for number in NUMBERS):
        await task
    assert order == list(NUMBERS)
    return order


async def async_for_as_completed(_):
    return [task.result() async for task in asyncio.as_completed([asyncio.sleep(1, number) for number in NUMBERS])]


async def thread_futures(_):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        futures = [pool.submit(int, number) for number in NUMBERS]
        done, _ = concurrent.futures.wait(futures)
        return [future.result() for future in (*done, *concurrent.futures.as_completed(futures))]


async def order_of_wait(start):
    done, _ = await asyncio.wait([start(asyncio.sleep(1, number)) for number in NUMBERS])
    return [future.result() for future in done]


async def eager_factory(_):
    loop, order = asyncio.get_running_loop(), []
    loop.set_task_factory(asyncio.eager_task_factory)
    assert loop.get_task_factory() is asyncio.eager_task_factory
    assert asyncio.create_task(note(order, 0)).done()
    return await order_of_wait(asyncio.create_task)


async def eager_start(_):
    return await order_of_wait(lambda coroutine: asyncio.create_task(coroutine, eager_start=True))


async def custom_factory(_):
    asyncio.get_running_loop().set_task_factory(asyncio.create_eager_task_factory(asyncio.Task))
    return await order_of_wait(asyncio.create_task)


async def gathers(_):
    return await order_of_wait(asyncio.gather)


async def sets_of_objects(_):
    kinds = (
        *(threading.Thread, threading.Event, threading.Condition, threading.Semaphore, queue.Queue),
        *(asyncio.Future, asyncio.Event, asyncio.Lock, asyncio.Condition, asyncio.Semaphore),
        *(asyncio.Queue, asyncio.PriorityQueue),
        *(socket.socket, web.WebSocketResponse),
    )
    objects = [kind() for kind in kinds for _ in NUMBERS]
    numbers = {id(item): number for number, item in enumerate(objects)}
    return [numbers[id(item)] for item in set(objects)]


async def set_of_sessions(_):
    sessions = [aiohttp.ClientSession() for _ in NUMBERS]
    await asyncio.gather(*(session.close() for session in sessions))
    return [sessions.index(session) for session in set(sessions)]


async def generators_left_open(_):
    order = []

    async def generate(number):
        try:
            yield
        finally:
            order.append(number)

    async def start():
        for generator in generators:
            await anext(generator)

    generators = [generate(number) for number in NUMBERS]
    await asyncio.to_thread(asyncio.run, start())
    assert order == list(NUMBERS)
    return order


async def broadcast_and_close(_):
    writers, order = set(), []

    async def listen(number):
        reader, writer = await asyncio.open_connection("localhost", 9000)
        with closing(writer):
            order.append((number, await reader.read()))

    server = await asyncio.start_server(lambda _, writer: writers.add(writer), "localhost", 9000)
    async with server, asyncio.TaskGroup() as group:
        for number in NUMBERS:
            group.create_task(listen(number))
        await asyncio.sleep(1)
        for writer in list(writers)[:8]:
            writer.write(b"news")
        server.close_clients()
    return order


async def session_closed_during_requests(cluster):
    order = []

    async def request(number):
        with suppress(aiohttp.ClientError):
            await session.get(f"{cluster.http_address('n1')}/v1/status/leader")
        order.append(number)

    cluster.pause("n1")
    async with asyncio.TaskGroup() as group, aiohttp.ClientSession() as session:
        for number in NUMBERS:
            group.create_task(request(number))
        await asyncio.sleep(0.5)
    return order


async def default_names(_):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        worker = pool.submit(threading.current_thread).result()
    return worker.name, threading.Thread().name, asyncio.create_task(asyncio.sleep(0)).get_name()


async def uuids(_):
    assert uuid.uuid7().time // 1000 == int(time.time())
    return uuid.uuid1(), uuid.uuid6(), uuid.uuid7()


async def temporary_names(_):
    with tempfile.TemporaryDirectory() as directory, tempfile.NamedTemporaryFile() as file:
        return directory, file.name, os.urandom(4)


@pytest.mark.parametrize(
    "program",
    [
        as_completed,
        async_for_as_completed,
        thread_futures,
        eager_factory,
        eager_start,
        custom_factory,
        gathers,
        sets_of_objects,
        set_of_sessions,
        generators_left_open,
        broadcast_and_close,
        session_closed_during_requests,
        default_names,
        uuids,
        temporary_names,
    ],
)
def test_seed_repeats_the_result(program):
    rng, clutter, results = random.Random(0), [], []
    for _ in range(3):
        blocks = [bytes(rng.randrange(500)) for _ in range(3000)]
        clutter.append(rng.sample(blocks, 1500))  # The gaps change the addresses of the next run's objects.
        del blocks
        results.append(simulate(program, seed=3))
    assert results[0]
    assert results == [results[0]] * 3


def test_set_that_outlives_its_run_still_finds_its_members():
    async def main(_):
        assert outsider in members
        insiders = [threading.Thread(), concurrent.futures.Future(), asyncio.Future()]
        members.update(insiders)
        return insiders

    outsider = threading.Thread()
    members = {outsider}
    assert all(member in members for member in [outsider, *simulate(main)])


def test_future_and_task_classes_work_as_usual():
    async def main(_):
        class Promise(asyncio.Future[int], ABC): ...

        task, future = asyncio.current_task(), asyncio.get_running_loop().create_future()
        assert all(isinstance(value, asyncio.Future) for value in (task, future, Promise(), asyncio.gather()))
        assert isinstance(task, asyncio.Task)
        assert issubclass(asyncio.Task, asyncio.Future)
        assert not isinstance(future, asyncio.Task | Promise)
        assert repr(asyncio.Future()).startswith("<Future pending")

    before = asyncio.Future, asyncio.Task
    simulate(main)
    assert (asyncio.Future, asyncio.Task) == before


def test_program_can_mix_other_bases_into_a_future():
    class Named(Protocol):
        name: str

    async def main(_):
        class Promise(Generic[TypeVar("T")], asyncio.Future): ...  # noqa: PYI059 - libraries use this order

        class Job(asyncio.Future, Named): ...

        assert all(isinstance(value, asyncio.Future) for value in (Promise[int](), Job()))
        with mock.patch("asyncio.Future") as replaced:
            assert asyncio.Future is replaced

    simulate(main, nodes=1)


def test_module_that_is_imported_in_a_run_gets_the_original_classes(tmp_path, monkeypatch):
    (tmp_path / "late_library.py").write_text(
        "from asyncio import Future, Task\nclass Meta(type): ...\nclass Promise(Future, metaclass=Meta): ...\n"
    )
    monkeypatch.syspath_prepend(tmp_path)

    async def main(_):
        return importlib.import_module("late_library")

    library = simulate(main, nodes=1)
    del sys.modules["late_library"]
    assert (library.Future, library.Task, library.Promise.__base__) == (asyncio.Future, asyncio.Task, asyncio.Future)


def check_ordinary_objects():
    class Keyed:
        def __eq__(self, other):
            return isinstance(other, Keyed)

        def __hash__(self):
            return 7

    class Worker(threading.Thread, Keyed): ...

    assert len({Worker(), Worker(), Keyed()}) == 1

    event = asyncio.Event()
    pickled = pickle.dumps(event)
    group = {event}
    assert pickle.dumps(event) == pickled
    assert b"raftsim" not in pickled
    event.group = group
    for twin in (copy.deepcopy(event), pickle.loads(pickle.dumps(event))):
        assert twin in twin.group


def test_ordinary_objects_work_during_and_after_a_run():
    async def main(_):
        check_ordinary_objects()

    simulate(main, nodes=1)
    check_ordinary_objects()


def test_hash_is_forgotten_with_its_object():
    async def main(_):
        event = asyncio.Event()
        key, reference = id(event), weakref.ref(event)
        assert key in stable_hashes._hashes
        del event
        assert reference() is None
        assert key not in stable_hashes._hashes

    simulate(main, nodes=1)


SET_FROM_BEFORE = """
import asyncio, queue, threading
from aiohttp import web
from raftsim.testing import simulate
objects = [kind() for kind in (asyncio.Event, queue.Queue, threading.Thread, web.Response, web.WebSocketResponse)]
members = set(objects)
async def main(_):
    assert all(each in members for each in objects)
simulate(main, nodes=1)
assert all(each in members for each in objects)
"""


def test_set_from_before_the_first_run_still_finds_its_members():
    subprocess.run([sys.executable, "-c", SET_FROM_BEFORE], check=True)


def test_files_of_earlier_runs_are_never_in_the_way(tmp_path):
    async def main(_):
        return tempfile.mkdtemp(dir=tmp_path)

    runs = 25  # `tempfile` gives up after 20 names.
    assert len({simulate(main, nodes=1) for _ in range(runs)}) == runs


NAMES = """
import asyncio, tempfile
from raftsim.testing import simulate
print(simulate(lambda _: asyncio.to_thread(tempfile.mktemp, prefix="", dir="")), tempfile.mktemp(prefix="", dir=""))
"""


def test_processes_with_the_same_seed_choose_different_names():
    command = [sys.executable, "-c", NAMES]
    (inside, after), (other_inside, other_after) = (subprocess.check_output(command).split() for _ in range(2))
    assert inside[:4] == other_inside[:4]
    assert inside != other_inside
    assert after != other_after


@pytest.mark.parametrize(
    "act",
    [
        lambda _: interpreters.create(),
        lambda interpreter: interpreter.exec("pass"),
        lambda interpreter: interpreter.call(int),
        lambda interpreter: interpreter.call_in_thread(int),
        lambda _: concurrent.futures.InterpreterPoolExecutor(1).submit(int),
        lambda _: asyncio.get_running_loop().run_in_executor(concurrent.futures.InterpreterPoolExecutor(1), int),
    ],
)
def test_other_interpreters_are_rejected(act):
    async def main(_):
        act(interpreter)

    with closing(interpreters.create()) as interpreter, pytest.raises(OutsideSimulation, match="another interpreter"):
        simulate(main)
