"""Test lock operations on PUT /v1/var/ and the JSON encoding of locks."""

import pytest

from raftsim.http.endpoints.variable_json import encode_variables
from raftsim.http.http_server import HttpServer
from raftsim.machine.variable_commands import (
    acquire_command,
    put_locked_command,
    release_command,
)
from raftsim.server.requests import (
    NO_LEADER,
    OK,
    Command,
    Outcome,
    Query,
    RenewLock,
)
from tests.http.contract import JSON, REFUSED, TEXT, Case, after_leader, check, names
from tests.http.endpoints.test_variables import INDEX, META, SHOWN, STORED, ZERO
from tests.http.fakes import NEW_ID, NOW_NS, FakeAgent, ok, refused

S = 10**9
LOCK = '"Lock":{"TTL":"30s","LockDelay":"1m0s","ID":"x\\"y"}'
LOCKED = {**STORED, "Lock": {"ID": 'x"y', "LockDelay": 60 * S, "TTL": 30 * S}}
SHOWN_LOCKED = SHOWN.replace('"ModifyIndex"', f'{LOCK},"ModifyIndex"')
METADATA = SHOWN.replace('"Items":{"k":"é<>&\\u2028"},', "")
METADATA_LOCKED = METADATA.replace('"ModifyIndex"', f'{LOCK},"ModifyIndex"')
ID = '{"Lock":{"ID":"x"}}'
TTL = "RPC Error:: 400,1 error occurred:\n\t* TTL must be between 10 seconds and 24 hours\n\n"
NAMELESS = "1 error occurred:\n\t* missing lock ID\n\n"


def acquire(
    items: dict[str, str] | None = None, id: str = NEW_ID, ttl: int = 15, delay: int = 15, space: str = "default"
) -> Command:
    return Command(acquire_command(space, "a/b", items, NOW_NS, id, ttl * S, delay * S))


def refusing_lock(operation: str, text: str, body: str = "{}", status: int = 400) -> Case:
    return Case(f"PUT /v1/var/a/b?{operation}", status, text, TEXT, after_leader(text), send=body)


def taking(body: str, asks: Command) -> Case:
    done = ok({"result": "ok", "variable": LOCKED, "index": 9})
    return Case("PUT /v1/var/a/b?lock-acquire", 200, SHOWN_LOCKED, {**JSON, **INDEX}, asks, done, body)


def renewing(status: int, body: str, result: str, *, forwarded: bool = False, send: str = ID) -> Case:
    headers = JSON if status == 200 else TEXT
    variable = LOCKED if status == 200 else None
    asks = RenewLock("default", "a/b", "x" if "x" in send else "")
    outcome = Outcome(OK, {"result": result, "variable": variable}, forwarded=forwarded)
    return Case("PUT /v1/var/a/b?lock-renew", status, body, headers, asks, outcome, send)


def releasing(status: int, body: str, result: str, headers: dict[str, str], *, forwarded: bool = False) -> Case:
    asks = Command(release_command("default", "a/b", NOW_NS, "x"))
    variable = STORED if status == 200 else None
    outcome = Outcome(OK, {"result": result, "variable": variable, "index": 9}, forwarded=forwarded)
    return Case("PUT /v1/var/a/b?lock-release", status, body, headers, asks, outcome, ID)


LOCKS = [
    taking("{}", acquire()),
    taking("null", acquire()),
    taking('{"Items":{}}', acquire({})),
    taking('{"Items":{"k":"v"},"Lock":{"TTL":"30s","LockDelay":60000000000}}', acquire({"k": "v"}, ttl=30, delay=60)),
    taking('{"Lock":{"ID":"x","ttl":"","LOCKDELAY":0},"Namespace":"n"}', acquire(id="x", space="n")),
    Case("PUT /v1/var/a/b?lock-acquire=&cas=", 409, ZERO, TEXT, acquire(), ok({"result": "locked"}), "{}"),
    Case("POST /v1/var/a/b?lock-acquire", 500, "No cluster leader", REFUSED, acquire(), refused(NO_LEADER), "{}"),
    refusing_lock("lock-acquire&lock-release", "multiple lock operations"),
    refusing_lock("lock-acquire&cas=1", "CAS can't be used with lock operations"),
    refusing_lock("lock-acquire", "Request body is empty", ""),
    refusing_lock("lock-acquire", TTL, '{"Lock":{"TTL":"9s"}}'),
    refusing_lock("lock-acquire", TTL, '{"Lock":{"TTL":"24h1ns"}}'),
    refusing_lock("lock-acquire", TTL, '{"Lock":{"TTL":-1}}'),
    refusing_lock("lock-acquire", 'time: missing unit in duration "9"', '{"Lock":{"TTL":"9"}}'),
    refusing_lock("lock-acquire", 'time: invalid duration "1e+300"', '{"Lock":{"LockDelay":1e300}}'),
    refusing_lock(
        "lock-acquire",
        "RPC Error:: 400,1 error occurred:\n\t* Lock delay must be positive\n\n",
        '{"Lock":{"LockDelay":"-1s"}}',
    ),
    refusing_lock(
        "lock-acquire",
        "json: cannot unmarshal number into Go struct field structs.VariableLock.id",
        '{"Lock":{"ID":1}}',
    ),
    refusing_lock(
        "lock-acquire",
        "RPC Error:: 400,lock ID can't be longer than 128 characters",
        f'{{"Lock":{{"ID":"{"x" * 129}"}}}}',
    ),
    refusing_lock("lock-acquire&namespace=*", 'RPC Error:: 400,can not target wildcard ("*")namespace'),
    refusing_lock("lock-renew&namespace=*", 'RPC Error:: 400,can not target wildcard ("*")namespace'),
    refusing_lock("lock-renew&region=x", "No path to region", status=500),
    renewing(200, METADATA_LOCKED, "ok", forwarded=True),
    renewing(404, "variable doesn't exist", "absent", forwarded=True),
    renewing(409, "variable doesn't hold a lock", "unlocked", forwarded=True),
    renewing(409, "attempting to modify locked variable", "locked", forwarded=True),
    renewing(500, NAMELESS, "nameless", send="{}"),
    renewing(500, f"rpc error: {NAMELESS}", "nameless", forwarded=True, send="{}"),
    releasing(200, METADATA, "ok", {**JSON, **INDEX}),
    releasing(500, "variable doesn't exist", "absent", TEXT),
    releasing(500, "rpc error: variable doesn't exist", "absent", TEXT, forwarded=True),
    releasing(500, "variable doesn't hold a lock", "unlocked", TEXT),
    releasing(409, ZERO, "locked", TEXT, forwarded=True),
    refusing_lock("lock-release", "RPC Error:: 400,missing lock information"),
    refusing_lock(
        "lock-release",
        "RPC Error:: 400,lock release operation doesn't take variable items",
        '{"Items":{"a":"b"},"Lock":{"ID":"x"}}',
    ),
    Case(
        "PUT /v1/var/a/b?cas=4",
        200,
        SHOWN_LOCKED,
        {**JSON, **INDEX},
        Command(put_locked_command("default", "a/b", {"k": "v"}, 4, NOW_NS, "x")),
        ok({"result": "ok", "variable": LOCKED, "index": 9}),
        '{"Items":{"k":"v"},"Lock":{"ID":"x"}}',
    ),
    Case(
        "GET /v1/var/a/b",
        200,
        SHOWN_LOCKED,
        {**JSON, **META},
        Query(("get", "default", "a/b")),
        ok({"variable": LOCKED, "index": 9}),
    ),
]


@pytest.mark.parametrize("case", LOCKS, ids=names)
async def test_locks(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)


def test_lock_stays_on_one_line_in_pretty_output() -> None:
    shown = encode_variables({"Items": {"a": "b"}, "Lock": LOCKED["Lock"]}, pretty=True).decode()
    assert f"    {LOCK.replace(':', ': ', 1)}\n}}\n" in shown


def test_items_that_resemble_a_lock_are_unchanged() -> None:
    text = '"Lock":{"ID":"x","LockDelay":1,"TTL":1}'
    shown = encode_variables({"Items": {"Lock": text, text: "Lock"}, "Lock": {"ID": text, "LockDelay": 0, "TTL": S}})
    escaped = text.replace('"', '\\"')
    assert shown.decode() == (
        f'{{"Items":{{"{escaped}":"Lock","Lock":"{escaped}"}},"Lock":{{"TTL":"1s","LockDelay":"","ID":"{escaped}"}}}}'
    )
