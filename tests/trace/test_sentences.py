"""Tests that every kind of event has a schema and a description."""

from dataclasses import fields, is_dataclass
from pathlib import Path
from typing import Final, get_args

import msgpack
import pytest

from raftsim.grader.loading import message_forms
from raftsim.grader.loading.message_forms import CustomMessage
from raftsim.machine import locks, variable_commands
from raftsim.machine.acl_commands import bootstrap_command
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.sessions import close_command, register_command, session_command
from raftsim.machine.variable_commands import delete_command, put_command
from raftsim.raft import config, log, messages, output, vote_refusals
from raftsim.server import peer_messages, requests
from raftsim.server.peer_messages import Packet, PeerMessage
from raftsim.trace.command_text import command
from raftsim.trace.event_json import recorded_name
from raftsim.trace.event_schema import FIELDS, MESSAGES, OBJECTS, fits
from raftsim.trace.events import RUNTIME_EVENTS, SERVER_EVENTS
from raftsim.trace.highlights import highlights
from raftsim.trace.record import Record
from raftsim.trace.sentences import WORDS, sentence
from raftsim.trace.server_names import Names
from tests.trace import runs

# Command descriptions. tests/web checks that the web UI produces the same ones.

NOW: Final = 1_766_000_000 * 10**9
PUT: Final = put_command("default", "app/db", {"10": "ä\n", "9": "b"}, None, NOW)
TOLD: Final = {
    PUT: 'put default app/db {"10":"ä\\n","9":"b"}',
    put_command("default", "x", {}, 0, NOW): "put default x {} 0",
    put_command("default", "x", {"a": "b" * 5000}, 70_000, NOW): f'put default x {{"a":"{"b" * 80}…',
    put_command("default", "x", {"a": "b" * 50_000}, None, NOW): "a 50031-byte command",
    delete_command("default", "x", 300): "delete default x 300",
    variable_commands.release_command("default", "x", NOW, "an id"): "release default x an id",
    locks.acquire_command("door", "anna"): "acquire door anna",
    session_command(17, 3, PUT): 'put default app/db {"10":"ä\\n","9":"b"}',
    register_command(NOW): "a session command",
    close_command(17): "a session command",
    AUTOPILOT.command(AUTOPILOT.default, None): "an internal command (autopilot)",
    bootstrap_command(0, "an accessor", "a secret", NOW): "an internal command (acl)",
    # commands of other state machines
    msgpack.packb(["add", 5, -5, -40_000, -(10**12), True, None, ["a", "b"]]): 'add 5 -5 -40000 true ["a","b"]',
    b"\x93\xa3add\xd3" + b"\xff" * 8 + b"\xcf" + b"\0" * 7 + b"\7": "add -1 7",  # some encoders always use 8 bytes
    msgpack.packb(
        ["mix", 1.0, 1e300, {"a": 1}, [["a"]], b"a", msgpack.ExtType(5, b"abc"), {b"a": "b"}, "end"]
    ): "mix end",
    msgpack.packb(["\ufeff\U0001f600" * 101]): "\ufeff\U0001f600" * 50 + "…",
    msgpack.packb([7, "put"]): "a 6-byte command",
    msgpack.packb({"put": "x"}): "a 7-byte command",
    msgpack.packb("put"): "a 4-byte command",
    b"": "a 0-byte command",
    b"INCR counter": "INCR counter",
    session_command(17, 3, b"sell"): "sell",
    b"sell\n": "a 5-byte command",
    b"\xc1": "a 1-byte command",
    b"\x91\xa1\xff": "a 3-byte command",  # invalid UTF-8
    b"\x91\xa1a\0": "a 4-byte command",  # more than one value
    b"\x92\xa1a\x81\1\1": "a 6-byte command",  # a key that is not text
    b"\x92\xa1a\xdd\xff\xff\xff\xff": "a 8-byte command",  # a list without its items
    b"\x91" * 9999: "a 9999-byte command",
}


@pytest.mark.parametrize(("data", "words"), TOLD.items(), ids=range(len(TOLD)))
def test_command_descriptions(data: bytes, words: str) -> None:
    assert command(data.hex()) == words


def test_invalid_hexadecimal() -> None:
    assert command("zz") == "a 1-byte command"


def test_every_event_kind_and_message_is_covered() -> None:
    kinds = set(SERVER_EVENTS + RUNTIME_EVENTS)
    assert set(FIELDS) == set(WORDS["event"]) - {"drop by sender"} == kinds
    sent = {recorded_name(message) for message in get_args(PeerMessage | Packet | CustomMessage)}
    assert set(MESSAGES) == set(WORDS["message"]) == sent


def test_every_vote_refusal_has_a_description() -> None:
    reasons = {value for name, value in vars(vote_refusals).items() if name.isupper()}
    assert set(WORDS["refusal"]) == reasons


def test_shapes_require_only_existing_fields() -> None:
    modules = (config, log, messages, output, peer_messages, requests, message_forms)
    found = [value for module in modules for value in vars(module).values() if isinstance(value, type)]
    classes = {recorded_name(cls): cls for cls in found if is_dataclass(cls)}
    for name, shape in OBJECTS.items():
        assert set(shape) <= {field.name for field in fields(classes[name])}, name


@pytest.mark.parametrize(
    ("shape", "value", "holds"),
    [
        (int, True, False),
        ((int, None), None, True),
        ([int, str], [1], False),
        ([int], [1, 2, "3"], False),
        (dict, {"type": "Nobody"}, True),
        (dict, {"type": "Committed"}, False),
        (dict, {"index": 1}, False),
        ("Committed", {"type": "Committed", "index": 1, "role": "leader", "term": 1, "new": 1}, True),
    ],
)
def test_shape_validation(shape: object, value: object, holds: bool) -> None:
    assert fits(shape)(value) == holds


def test_every_event_has_a_description(eventful: list[Record]) -> None:
    names = Names(runs.header().servers)
    for record in eventful:
        names.learn(record)
    assert list(names.ids) == ["n1", "n2", "n3", "n4"]
    for record in eventful:
        text = sentence(record, names)
        assert text.startswith(record.node)
        assert text.isprintable()
        assert record.fields is None or "127.0.0.1" not in text or record.kind in ("request", "fault"), text


def test_control_characters_are_replaced() -> None:
    record = Record(0.0, 1, "n\x1b[1m", "error", None, "a\nb\x07")
    assert sentence(record, Names({})) == "n\ufffd[1m fails: a\ufffdb\ufffd"


def test_highlights_include_the_important_events_and_few_others(eventful: list[Record]) -> None:
    selected = list(highlights(eventful))
    assert len(selected) < len(eventful) / 8
    leaders = [record for record in eventful if record.kind == "role" and record.fields["role"] == "leader"]
    assert [record for record in selected if record in leaders] == leaders
    for kind in ("fault", "crash", "start", "halt", "wipe", "memory", "restore"):
        expected = _without_cuts(eventful, kind)
        assert expected
        assert _without_cuts(selected, kind) == expected
    commits = [record for record in eventful if record.kind == "commit" and record.fields["role"] == "leader"]
    assert max(record.fields["index"] for record in selected if record.kind == "commit") == max(
        record.fields["index"] for record in commits
    )


def _without_cuts(records: list[Record], kind: str) -> list[Record]:
    return [
        record
        for record in records
        if record.kind == kind and (kind != "fault" or record.fields[0] not in ("cut", "cuts"))
    ]


def test_simultaneous_link_cuts_are_one_highlight(tmp_path: Path) -> None:
    path = tmp_path / "calm.jsonl"
    runs.calm(path)
    records = runs.read(path)
    selected = [
        sentence(record, Names(runs.header().servers)) for record in highlights(records) if record.kind == "fault"
    ]
    assert len([record for record in records if record.kind == "fault"]) == 5
    assert [text.split(" ", 1)[1] for text in selected] == [
        "is isolated from the other servers",
        "cut links are healed",
    ]
