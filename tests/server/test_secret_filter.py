"""Events of a cluster with ACLs as the web UI gets them: readable, and without secrets."""

import json
from typing import Any

import pytest

from raftsim.machine import variable_commands
from raftsim.machine.acl_commands import bootstrap_command
from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.base import Lease
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import decode_command, put_command
from raftsim.raft.log import COMMAND, Entry
from raftsim.server.requests import (
    BUSY,
    INVALID,
    OK,
    REFUSED,
    UNREACHABLE,
    Command,
    Outcome,
    Query,
    Relay,
    RelayReply,
    RenewLock,
)
from raftsim.server.secret_filter import SecretFilter
from raftsim.trace.command_text import command
from raftsim.trace.event_json import plain

UUID = "11111111-2222-3333-4444-555555555555"
SECRET = "99999999-2222-3333-4444-555555555555"
VALUE = "open sesame"
PUT = put_command("default", "app/db", {"password": VALUE}, None, 1)
TIMES = ("CreateIndex", "CreateTime", "ModifyIndex", "ModifyTime")
show = SecretFilter(b"key")


def leaks(subject: object) -> bool:
    """Whether the event that is sent to the web UI has a secret, as text or in a command."""
    shown = json.dumps(show(plain(subject)))
    return any(secret in shown or secret.encode().hex() in shown for secret in (VALUE, SECRET))


def results() -> list[Any]:
    """What a state machine answers to commands and queries about secrets."""
    machine = WithAcl(standard_machine())
    applied = [
        machine.apply(index, data)
        for index, data in enumerate(
            (
                bootstrap_command(0, UUID, SECRET, 1),
                PUT,
                session_command(1, 1, PUT),
                put_command("default", "app/db", {"password": "other"}, 99, 1),
                variable_commands.acquire_command(
                    "default", "app/db", None, 1, SECRET, variable_commands.MIN_TTL_NS, 0
                ),
            ),
            1,
        )
    ]
    queries = (("get", "default", "app/db"), ("list", "*", ""), ("acl-tokens",), ("acl-token", UUID))
    return [*applied, *(machine.query(query) for query in queries), VALUE, {"balance": VALUE, "variable": {"a": VALUE}}]


SUBJECTS = [
    *(
        Entry(1, COMMAND, data)
        for data in (
            PUT,
            session_command(5, 6, PUT),
            bootstrap_command(0, UUID, SECRET, 1),
            variable_commands.put_locked_command("default", "a", {"k": VALUE}, None, 1, SECRET),
            variable_commands.acquire_command("default", "a", {"k": VALUE}, 1, SECRET, variable_commands.MIN_TTL_NS, 0),
            variable_commands.release_command("default", "a", 1, SECRET),
            variable_commands.expire_command("default", "a", 1, Lease(SECRET, 1, 1, 1)),
            f"set {VALUE}".encode(),  # of another state machine
        )
    ),
    (7, Command(PUT)),
    (7, Query(("acl", SECRET))),
    (7, Query(("balance", VALUE))),
    (7, RenewLock("default", "a", SECRET)),
    Relay("n1", "n2", 3, Command(PUT)),
    *((7, Outcome("ok", result)) for result in results()),
    RelayReply("n1", "n2", 3, Outcome("ok", results()[1])),
    (7, Outcome(REFUSED, reason=INVALID, detail=VALUE)),
]


@pytest.mark.parametrize("subject", SUBJECTS, ids=lambda subject: f"{subject}"[:60])
def test_secrets_are_filtered(subject: object) -> None:
    assert not leaks(subject)


def test_commands_stay_readable() -> None:
    descriptions = [
        command(show(plain(Entry(1, COMMAND, data)))["data"]) for data in (PUT, bootstrap_command(0, UUID, SECRET, 1))
    ]
    assert descriptions[0].startswith('put default app/db {"password":"')
    assert descriptions[1] == "an internal command (acl)"
    session = show(plain(Command(session_command(5, 6, PUT))))["data"]
    assert command(session) == descriptions[0]
    other = show(plain(Command(b"something else")))["data"]
    assert command(other) == "a 14-byte command"


def code(path: str, value: str) -> str:
    data = show(plain(Command(put_command("default", path, {"k": value}, None, 1))))["data"]
    found: str = decode_command(bytes.fromhex(data))[3]["k"]
    return found


def test_filtered_history_can_still_be_checked() -> None:
    assert code("a", "1") == code("a", "1") != code("a", "2")
    assert code("a", "1") != code("b", "1"), "a client that may write b cannot guess the value of a"
    variable = {"Namespace": "default", "Path": "a", "Items": {"k": "1"}, **dict.fromkeys(TIMES, 3)}
    answer = show(plain(Outcome("ok", {"variable": variable, "index": 3})))["value"]
    assert answer == {"variable": {**variable, "Items": {"k": code("a", "1")}}, "index": 3}


@pytest.mark.parametrize(
    "subject",
    [
        Query(("get", "default", "app/db")),
        Query(("list", "default", "app")),
        Outcome(REFUSED, reason=BUSY, detail="max_pending_requests"),
        Outcome(REFUSED, reason=UNREACHABLE, detail="host:1"),
        Outcome("ok", {"outcome": "ok", "value": {"result": "conflict", "index": 3}}),
        Command(register_command(5)),
        {"address": "ab", "src": "cd", "data": {"voters": ["ef"]}},
    ],
)
def test_events_without_secrets_are_unchanged(subject: object) -> None:
    fields = json.loads(json.dumps(plain(subject)))
    assert show(fields) == fields


def test_other_queries_keep_only_their_kind() -> None:
    assert show(plain(Query(("acl", "get", SECRET))))["query"] == ["acl"]


def test_session_wrapper_is_preserved() -> None:
    filtered = bytes.fromhex(show(plain(Command(PUT)))["data"])
    assert show(plain(Command(session_command(5, 6, PUT))))["data"] == session_command(5, 6, filtered).hex()


@pytest.mark.parametrize(
    "data", [b"x", b"x" * 100, session_command(5, 6, PUT)[:-1]], ids=["short", "long", "truncated"]
)
def test_unrecognized_command_keeps_only_its_length(data: bytes) -> None:
    filtered = bytes.fromhex(show(json.loads(json.dumps(plain(Command(data)))))["data"])
    assert (len(filtered), filtered[0]) == (len(data), 0)


def test_hashes_depend_on_the_key() -> None:
    assert SecretFilter(b"other key")(plain(Command(PUT))) != show(plain(Command(PUT)))


@pytest.mark.parametrize(
    ("query", "filtered"),
    [((), []), (("get", {"data": VALUE}), ["get", None]), (("list", [{"type": "Outcome"}]), ["list", None])],
)
def test_malformed_query_is_filtered(query: tuple[Any, ...], filtered: list[Any]) -> None:
    assert show(plain(Query(query)))["query"] == filtered


def test_custom_result_that_resembles_a_variable_is_filtered() -> None:
    metadata = dict.fromkeys((*TIMES, "Namespace", "Path"), 1)
    outcome = Outcome(OK, {"variable": {**metadata, "Items": VALUE}})
    assert show(plain(outcome))["value"] == {"variable": metadata}
