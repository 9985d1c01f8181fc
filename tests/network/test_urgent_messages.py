"""Votes and urgent heartbeats overtake the data that is buffered on a link."""

from dataclasses import replace

import pytest

from raftsim.network import transport
from raftsim.network.wire.message_codec import encode
from raftsim.raft.log import COMMAND, Entry
from raftsim.raft.messages import Append
from tests.network.helpers import vote
from tests.network.peers import connected, received
from tests.polling import eventually

LARGE = Append(1, "n1", "n2", 0, 0, [Entry(1, COMMAND, b"x" * 1_000_000)])
HEARTBEAT = Append(1, "n1", "n2", 0, 0, urgent=True)
VOTE = vote("n1", "n2")


@pytest.fixture
async def pair(peers, monkeypatch):
    monkeypatch.setattr(transport, "SILENCE_S", float("inf"))
    a, b = await peers.start("n1", knows="n2"), await peers.start("n2", knows="n1")
    await connected(a, b)
    await eventually(lambda: a.network.can_overtake("n2") and b.network.can_overtake("n1"))
    return a, b


def accepted(member, peer):
    return member.network._listener.connection_from(peer)


async def test_urgent_messages_overtake_a_large_append(pair):
    a, b = pair
    accepted(b, "n1").transport.pause_reading()
    for message in (LARGE, HEARTBEAT, VOTE):
        assert a.network.send(message)
    await received(b, HEARTBEAT, VOTE)
    accepted(b, "n1").transport.resume_reading()
    await eventually(lambda: LARGE in [message for _, message in b.events])


async def test_heartbeats_do_not_hide_a_link_that_delivers_nothing_else(pair, monkeypatch):
    a, b = pair
    monkeypatch.setattr(transport, "SILENCE_S", -1.0)
    accepted(b, "n1").transport.pause_reading()
    for message in (LARGE, HEARTBEAT, VOTE):
        assert a.network.send(message)
    await received(b, VOTE)


async def test_only_urgent_messages_from_the_verified_process_are_delivered(pair):
    a, b = pair
    connection = accepted(b, "n1")
    connection.peer_hello = replace(connection.peer_hello, process="another")
    assert a.network.send(HEARTBEAT)
    accepted(a, "n2").transport.write(encode(replace(HEARTBEAT, urgent=False)))
    await eventually(lambda: b.node.lost == ["n1"])
    assert b.events == []
