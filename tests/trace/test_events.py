"""Tests for event encoding and digests."""

from collections import deque
from dataclasses import dataclass
from hashlib import blake2b
from http import HTTPStatus
from math import inf, nan
from typing import NamedTuple, get_args

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from raftsim.raft.config import of
from raftsim.raft.log import COMMAND, CONFIG, Entry, HardState
from raftsim.raft.messages import Append
from raftsim.raft.output import Event as CoreEvent
from raftsim.raft.output import Write
from raftsim.server.peer_messages import PeerMessage
from raftsim.server.requests import Request, StateSnapshot
from raftsim.trace.digest import Digest
from raftsim.trace.event_json import as_json, compact, plain, recorded_name
from raftsim.trace.events import SEND, WRITE, Event
from tests.depth import scaled

# These names appear in files and digests, so they must not change when a class is renamed.
MESSAGES = "Append AppendReply Hail Install InstallReply News Ping Relay RelayReply TimeoutNow Vote VoteReply"
REQUESTS = (
    "ChangeMembership Command Depart ForceLeave Join Meet Query ReadIndex ReadMembership ReadState ReadStatus "
    "RemovePeer RenewLock RestoreStep SetCompaction TransferLeadership"
)
EVENTS = "Committed ConfigChanged MemoryLost RoleChanged RolledBack"


def test_line_includes_every_field() -> None:
    event = Event(0.25, "n1", SEND, Append(2, "n1", "n2", 3, 1, [Entry(2, COMMAND, b"\x00\xff")], commit=3, round=9))
    line = (
        '[0.25,"n1","send",{"type":"Append","term":2,"src":"n1","dst":"n2","prev_index":3,"prev_term":1,'
        '"entries":[{"type":"Entry","term":2,"kind":1,"data":"00ff"}],"commit":3,"round":9}]\n'
    )
    digest = Digest()
    digest(event)
    assert digest.hexdigest() == blake2b(line.encode(), digest_size=16).hexdigest()


@dataclass
class Holder:
    held: object


@dataclass
class Typed:
    type: object


class Pair(NamedTuple):
    first: object
    second: object = HTTPStatus.OK


SIMPLE = st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.binary()
VALUES = st.recursive(
    SIMPLE,
    lambda inner: st.one_of(
        *(st.lists(inner, max_size=3).map(kind) for kind in (list, tuple, deque)),
        *(st.dictionaries(key, inner, max_size=3) for key in (st.text(), SIMPLE)),
        *(inner.map(kind) for kind in (Holder, Typed, Pair)),
    ),
    max_leaves=8,
)


@settings(max_examples=scaled(300))
@given(VALUES)
@example([nan, -inf, 1e300, True, {True: None, "True": 1}, Holder("%s\n"), Holder((1,)), Typed(2), Pair(b"a")])
@example([Append(2, "n1", "n2", 3, 1, [], commit=3, round=9, lost_by=lost_by) for lost_by in (None, 7)])
def test_fast_encoder_matches_the_plain_encoding(value: object) -> None:
    assert as_json(value) == compact(plain(value))


def test_plain_encodes_configurations_and_votes() -> None:
    found = plain(Write(1, HardState(3, None), 2, [Entry(3, CONFIG, of("n1"))]))
    assert found["hard"] == {"type": "HardState", "term": 3, "vote": None, "founder": False}
    server = {"type": "Server", "id": "n1", "address": "n1", "incarnation": 0}
    assert found["entries"][0]["data"]["servers"] == [server]


@pytest.mark.parametrize(("union", "names"), [(PeerMessage, MESSAGES), (Request, REQUESTS), (CoreEvent, EVENTS)])
def test_recorded_names_are_stable(union: object, names: str) -> None:
    assert sorted(set(map(recorded_name, get_args(union)))) == names.split()


def test_recorded_name_of_an_operator_snapshot_is_stable() -> None:
    assert recorded_name(StateSnapshot) == "TakenState"


@pytest.mark.parametrize("subject", [{1, 2}, object(), Entry])
def test_values_without_a_canonical_form_are_rejected(subject: object) -> None:
    for convert in (plain, as_json):
        with pytest.raises(TypeError, match="can't record a value of type"):
            convert(subject)


def test_every_event_changes_the_digest() -> None:
    one, other = Digest(), Digest()
    for found in (one, other):
        found(Event(0.0, "n1", WRITE, Write(1, None)))
    assert one.hexdigest() == other.hexdigest()
    one(Event(1.0, "n1", "pause", None))
    other(Event(1.0, "n2", "pause", None))
    assert one.hexdigest() != other.hexdigest()
