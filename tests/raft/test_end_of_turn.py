"""Tests for which inputs produce output at the end of a turn."""

from collections.abc import Callable

import pytest

from raftsim.raft.config import of
from raftsim.raft.end_of_turn import has_output
from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, Vote, VoteReply
from raftsim.raft.output import Write
from raftsim.raft.raft import Raft
from tests.raft.harness import Host, command, log_of
from tests.raft.members import settled

INPUTS: dict[str, Callable[[Raft], object]] = {
    "proposal": lambda raft: raft.propose(b"x"),
    "read": lambda raft: raft.read(7),
    "heartbeat": lambda raft: raft.tick(raft.deadline),
    "vote request": lambda raft: raft.receive(Vote(1, "b", "a", 1, 0), raft.deadline),
    "higher term": lambda raft: raft.receive(VoteReply(2, "b", "a", granted=False), raft.deadline),
}


@pytest.mark.parametrize("name", INPUTS)
def test_input_produces_output_once(name: str) -> None:
    _, host = settled("a", "b", "c")
    assert not has_output(host.raft)
    INPUTS[name](host.raft)
    assert has_output(host.raft)
    output = host.raft.drain(host.time.now)
    assert output is not None
    assert output.apply is None
    assert not has_output(host.raft)


def test_write_contains_only_what_changed() -> None:
    host = Host("b", log_of(of("a", "b")), slow_disk=True)
    host.receive(Append(1, "a", "b", 1, 0))
    host.receive(Append(1, "a", "b", 1, 0, [command(1, 2)]))
    assert list(host.unsynced) == [Write(1, HardState(1), 0, []), Write(2, None, 2, [command(1, 2)])]
