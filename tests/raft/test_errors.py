"""Tests for the messages of protocol exceptions."""

from raftsim.raft.errors import Rejected


def test_rejection_message_includes_detail_if_given() -> None:
    assert str(Rejected("reason")) == "reason"
    assert str(Rejected("reason", "detail")) == "reason: detail"
