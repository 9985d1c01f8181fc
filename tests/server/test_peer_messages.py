"""Tests of the peer protocol versions and the messages that aren't part of Raft."""

import pytest

from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, Known, MemberInfo, Packet, PeerInfo, Ping

INFO = PeerInfo("a", "a.global", "host:1", 3)


def test_supported_peer_protocols() -> None:
    assert (OLDEST_PROTOCOL, PEER_PROTOCOL, INFO.peer_protocol) == (10, 11, 11)


def test_new_roster_record_is_unmarked() -> None:
    """Stamps are compared between servers, so every release must start at the same one."""
    assert Known(INFO) == Known(INFO, mark="", stamp=0)


@pytest.mark.parametrize(
    ("message", "field"),
    [
        (INFO, "name"),
        (Known(INFO), "mark"),
        (Ping("a", "b"), "dst"),
        (MemberInfo("a", "b", ()), "dst"),
        (Packet("a", "b", 1, "data", 0, ""), "dst"),
    ],
)
def test_messages_are_immutable(message: object, field: str) -> None:
    """The simulator passes the same object to the sender, the receiver, and the trace."""
    with pytest.raises(AttributeError):
        setattr(message, field, "other")
