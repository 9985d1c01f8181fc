"""`serve` reports failures, releases everything that it acquired, and changes no process-wide setting."""

import asyncio
import errno
import gc
import logging
import os
import signal
import socket
import sys
import threading
from itertools import count
from unittest.mock import Mock

import httpx
import pytest

from raftsim.agent.agent import Agent
from raftsim.base import system
from raftsim.client import Unknown
from raftsim.embed import ServerFailed
from raftsim.http.http_server import HttpServer
from raftsim.network.addresses import endpoint
from raftsim.network.live_server import LiveServer
from raftsim.server.storage.directory_lock import Lock
from tests.polling import eventually


@pytest.fixture
def assert_released(addresses, tmp_path):
    threads_before = set(threading.enumerate())

    def assert_released():
        assert asyncio.all_tasks() == {asyncio.current_task()}
        new_threads = set(threading.enumerate()) - threads_before
        assert [thread for thread in new_threads if not thread.name.startswith("asyncio_")] == []  # the loop's executor
        for address in addresses:
            socket.create_server(endpoint(address)).close()
        for path in tmp_path.rglob("LOCK"):
            Lock(path).release()

    return assert_released


async def run_forever(serving):
    async with serving:
        await asyncio.Event().wait()


def process_settings():
    loop = asyncio.get_running_loop()
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    return {
        "signals": {number: signal.getsignal(number) for number in signal.valid_signals()},
        "loggers": {
            logger.name: (logger.level, logger.propagate, [*logger.handlers], [*logger.filters])
            for logger in loggers
            if isinstance(logger, logging.Logger)
            and (logger.level or logger.handlers or logger.filters or not logger.propagate)
        },
        "logging": (logging.getLevelNamesMapping(), logging.getLogRecordFactory(), logging.root.manager.disable),
        "gc": (gc.isenabled(), gc.get_threshold(), gc.get_freeze_count(), [*gc.callbacks]),
        "open files": system.resource.getrlimit(system.resource.RLIMIT_NOFILE),
        "interpreter": (sys.getswitchinterval(), sys.getrecursionlimit(), sys.excepthook, threading.excepthook),
        "environment": (dict(os.environ), os.getcwd(), [*sys.path]),
        "loop": (loop.get_exception_handler(), loop.get_task_factory(), loop.get_debug(), loop.slow_callback_duration),
    }


async def test_process_settings_are_unchanged(embed, addresses, monkeypatch, caplog, capfd):
    caplog.set_level(logging.INFO, "raftsim")
    # The tests have already raised the limit, so raising it again might not change it.
    monkeypatch.setattr(system, "raise_open_file_limit", Mock(side_effect=AssertionError))
    async with httpx.AsyncClient(base_url=f"http://{addresses[1]}", trust_env=False, timeout=60) as api:
        before = process_settings()
        async with embed(http=addresses[1]) as server:
            await server.command(b"a")
            assert (await api.get("/v1/status/leader")).json() == server.address
            async with api.stream("GET", "/v1/agent/monitor?plain=true&log_level=debug") as log:
                assert "embedded" in await anext(log.aiter_lines())
                assert process_settings() == before
        assert process_settings() == before
    assert capfd.readouterr().out == ""


async def test_operator_api_is_off_by_default(embed, monkeypatch):
    monkeypatch.setattr(HttpServer, "start", Mock(side_effect=AssertionError))
    async with embed() as server, httpx.AsyncClient(trust_env=False, timeout=60) as api:
        response = await api.get(f"http://{server.address}/v1/status/leader")
    assert "RPC port" in response.text
    assert "http://" not in response.text


@pytest.mark.parametrize("error", [KeyError(), TimeoutError(), OSError()], ids=repr)
async def test_exception_in_the_block_propagates_unchanged(embed, assert_released, error):
    with pytest.raises(type(error)) as raised:
        async with embed():
            raise error
    assert raised.value is error
    assert_released()


@pytest.mark.parametrize("is_idle", [False, True])
async def test_disk_failure_interrupts_the_block(embed, addresses, assert_released, is_idle):
    writes = []

    async def write_to_a_failed_disk():
        async with embed() as server:
            await server.command(b"durable")
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(system, "pwrite", Mock(side_effect=OSError(errno.EIO, "broken disk")))
                writes.append(asyncio.create_task(server.command(b"lost")))
                await (asyncio.Event().wait() if is_idle else writes[0])

    with pytest.raises(ServerFailed, match="broken disk") as raised:
        await write_to_a_failed_disk()
    assert raised.value.address == addresses[0]
    assert not asyncio.current_task().cancelling()
    with pytest.raises(Unknown if is_idle else asyncio.CancelledError):
        await writes[0]
    assert_released()
    async with embed() as server:
        assert (await server.query(()))["lines"] == ("durable",)


async def test_exception_in_apply_fails_the_server(embed, addresses, assert_released):
    with pytest.raises(ServerFailed) as raised:
        async with embed(0) as server, embed(1):
            await server.command(b"\xff")
    assert raised.value.address == addresses[0]
    assert_released()


async def test_unexpected_error_during_discovery_fails_the_server(embed, monkeypatch, assert_released):
    monkeypatch.setattr(Agent, "find_cluster", Mock(side_effect=KeyError("bug")))
    with pytest.raises(ServerFailed, match="bug"):
        await run_forever(embed(peers=[]))
    assert_released()


@pytest.mark.parametrize("taken", [0, 1], ids=["rpc", "http"])
async def test_port_in_use(embed, addresses, assert_released, taken):
    with socket.create_server(endpoint(addresses[taken])), pytest.raises(ServerFailed, match="in use"):
        await run_forever(embed(http=addresses[1]))
    assert_released()


async def test_data_directory_in_use(embed, addresses, assert_released):
    async with embed() as server:
        await server.command(b"a")
        with pytest.raises(ServerFailed, match="LOCK"):
            await run_forever(embed(bind=addresses[1], advertise=addresses[0]))
        assert await server.command(b"b") == 2
    assert_released()


@pytest.mark.parametrize("size", [1, 2], ids=["member", "waiting"])
async def test_repeated_cancellation_at_every_point_of_startup(embed, addresses, assert_released, size):
    entered = asyncio.Event()

    async def run():
        async with embed(peers=addresses[:size], http=addresses[3]):
            entered.set()
            await asyncio.Event().wait()

    for iterations in count():
        task = asyncio.create_task(run())
        for _ in range(iterations):
            await asyncio.sleep(0)
        while task.cancel():  # noqa: ASYNC110 - cancels in every iteration of the event loop
            await asyncio.sleep(0)
        assert task.cancelled()
        assert_released()
        if entered.is_set():
            break


async def test_cancellation_while_a_new_member_opens_its_port(embed, addresses, monkeypatch, assert_released):
    start = LiveServer.start
    canceled = []

    async def start_and_cancel(live):
        # `Agent.stop` cancels the discovery task in the same way.
        canceled.append(asyncio.current_task())
        with monkeypatch.context() as patch:
            patch.setattr(socket.socket, "listen", listen_and_cancel)
            await start(live)

    def listen_and_cancel(sock, backlog, listen=socket.socket.listen):
        listen(sock, backlog)
        asyncio.current_task().cancel()

    async with embed(0) as member, embed(1, peers=[]):
        monkeypatch.setattr(LiveServer, "start", start_and_cancel)
        await member.add_peer(addresses[1])
        await eventually(lambda: canceled and canceled[0].cancelled())
    assert_released()
