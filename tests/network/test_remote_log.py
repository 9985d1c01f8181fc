"""Tests of streaming another server's log over a separate connection."""

import asyncio
from contextlib import aclosing, closing

import pytest

from raftsim.network import remote_log
from raftsim.network.remote_log import (
    LOG_MAGIC,
    STREAM_START,
    LogLink,
    LogRequest,
    check_stream_start,
    decode_log_request,
    encode_log_request,
    follow_log,
)
from raftsim.network.wire.frames import FrameDecoder, frame
from raftsim.network.wire.packing import pack
from raftsim.network.wire.refusal import encode_refusal
from raftsim.raft.errors import ProtocolViolation
from tests.network.helpers import FakeTap, stop_listening
from tests.network.peers import Peers
from tests.network.test_clock import use_virtual_time
from tests.network.test_connection import FakeTransport
from tests.polling import eventually

CLUSTER = "c"
WANTED = LogRequest(CLUSTER, "DEBUG", as_json=True, location=False)


async def test_logs_are_streamed_until_reader_disconnects(peers: Peers) -> None:
    member = await peers.start("n1")
    async with aclosing(follow_log(peers.addresses["n1"], WANTED, None)) as windows:
        assert await anext(windows) == b""
        (tap,) = member.node.taps
        assert tap.asked == WANTED
        tap.text = b"one\n"
        async for text in windows:
            if text:
                assert text == b"one\n"
                break
        assert not tap.closed
    await eventually(lambda: tap.closed)


async def test_stream_ends_when_the_server_stops(peers: Peers) -> None:
    member = await peers.start("n1")
    windows = follow_log(peers.addresses["n1"], WANTED, None)
    await anext(windows)
    await member.network.stop()
    async with asyncio.timeout(30):
        assert b"".join([text async for text in windows]) == b""
    assert member.node.taps[0].closed


async def test_silent_server_times_out(ports: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(remote_log, "SILENT_S", 0.01)
    finished = asyncio.Event()

    async def mute(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            await finished.wait()

    server = await asyncio.start_server(mute, "127.0.0.1", ports[0])
    with pytest.raises(TimeoutError):
        await anext(follow_log(f"127.0.0.1:{ports[0]}", WANTED, None))
    finished.set()
    stop_listening(server)
    await server.wait_closed()


@pytest.mark.parametrize("cluster_id", ["another", "other"])
async def test_streaming_fails_for_wrong_cluster_or_closed_port(
    peers: Peers, ports: list[int], cluster_id: str
) -> None:
    member = await peers.start("n1")
    stranger = LogRequest(cluster_id, "INFO", as_json=False, location=False)
    with pytest.raises(ProtocolViolation):
        await anext(follow_log(peers.addresses["n1"], stranger, None))
    assert not member.node.taps
    with pytest.raises(ConnectionRefusedError):
        await anext(follow_log(f"127.0.0.1:{ports[2]}", WANTED, None))


@pytest.mark.parametrize(
    "first",
    [
        pack((LOG_MAGIC,)),
        pack((LOG_MAGIC, 1, CLUSTER, "LOUD", False, False)),
        pack((LOG_MAGIC, 1, CLUSTER, "INFO", 1, False)),
        pack((LOG_MAGIC, 2, CLUSTER, "INFO", False, False)),
    ],
)
async def test_invalid_request_closes_the_connection(peers: Peers, first: bytes) -> None:
    member = await peers.start("n1")
    reader, writer = await asyncio.open_connection("127.0.0.1", peers.ports[0])
    writer.write(frame(first))
    assert not await reader.read()
    writer.close()
    assert not member.node.taps


async def test_second_request_closes_the_connection(peers: Peers) -> None:
    member = await peers.start("n1")
    reader, writer = await asyncio.open_connection("127.0.0.1", peers.ports[0])
    writer.write(encode_log_request(WANTED) + frame(b""))
    async with asyncio.timeout(30):
        assert len(FrameDecoder().feed(await reader.read())) <= 1
    writer.close()
    await eventually(lambda: member.node.taps[0].closed)


def test_wire_format() -> None:
    assert encode_log_request(WANTED) == frame(b"\x97\xabraftsim-log\x01\xa1c\xa5DEBUG\xc3\xc2\xc4\x00")
    assert decode_log_request(b"\x96\xabraftsim-log\x01\xa1c\xa5DEBUG\xc3\xc2") == WANTED  # without a nonce
    assert frame(b"\x92\xabraftsim-log\x01") == STREAM_START


@pytest.mark.parametrize(
    ("payload", "reason"),
    [
        (pack((LOG_MAGIC, 0)), "didn't start"),
        (pack((LOG_MAGIC, 2)), "didn't start"),
        (encode_refusal("busy")[4:], "busy"),
    ],
)
def test_unexpected_first_frame_is_rejected(payload: bytes, reason: str) -> None:
    with pytest.raises(ProtocolViolation, match=reason):
        check_stream_start(payload)


async def test_lines_are_held_while_the_reader_is_far_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    use_virtual_time(monkeypatch)
    transport = FakeTransport(asyncio.Protocol())
    link = LogLink(transport, FakeTap(WANTED, b"one\n"))
    transport.unsent_bytes = 1 << 20
    await asyncio.sleep(1.1)
    assert transport.written == STREAM_START
    transport.unsent_bytes = 10_000
    await asyncio.sleep(0.4)
    link.closed()
    await asyncio.sleep(1)
    assert transport.payloads()[1:] == [b"one\n", b""]
