"""/v1/operator/raft/transfer-leadership: parameter checks, the request to the node, and all outcomes."""

from urllib.parse import quote

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.server.requests import (
    NO_LEADER,
    NOT_A_VOTER,
    NOT_FOUND,
    NOT_TAKEN,
    TRANSFERRING,
    TransferLeadership,
)
from tests.http.contract import JSON, REFUSED, TEXT, UNKNOWN, Case, check, names
from tests.http.fakes import FakeAgent, exchange, ok, refused, unknown

BRACKETS = "address must be in IP:port format: invalid ip:port"
TRANSFER = "/v1/operator/raft/transfer-leadership"
TARGET = "11111111-2222-3333-4444-555555555555"
ONE, TWO = ({"id": f"id-{number}", "address": f"127.0.0.1:46{number}7"} for number in (4, 5))
TWO_ID, TWO_ADDRESS = TransferLeadership(id="id-5"), TransferLeadership(address="127.0.0.1:4657")
FAILED = "failed to transfer leadership in 3 attempts. last error: "
GIVEN = ok({"noop": False, "from": ONE, "to": TWO})
KEPT = ok({"noop": True, "from": ONE, "to": ONE})


def transferred(to: str, noop: str) -> str:
    one = '{"Address":"127.0.0.1:4647","ID":"id-4"}'
    return f'{{"Err":null,"From":{one},"Noop":{noop},"To":{to}}}'


OTHER = '{"Address":"127.0.0.1:4657","ID":"id-5"}'
SAME = '{"Address":"127.0.0.1:4647","ID":"id-4"}'
FORMS = [
    ("?address=1.2.3.4:1&address=1.2.3.4:2", "must specify only one address"),
    ("?id=7bcd2c6e0e2c-4b3c-9c53-1f5b8b1c00011", "id must be a uuid: uuid is improperly formatted"),
    (f"?id=g{TARGET[1:]}", "id must be a uuid: encoding/hex: invalid byte: U+0067 'g'"),
    ("?address=[::1:4647", "address must be in IP:port format: missing ]"),
    ("?address=::1:1", f'{BRACKETS} "::1:1", IPv6 addresses must be surrounded by square brackets'),
    ("?address=[1.2.3.4]:1", f'{BRACKETS} "[1.2.3.4]:1", square brackets can only be used with IPv6 addresses'),
    ("", "must specify id or address"),
    ("?id=a&address=b", "must specify either id or address"),
    ("?id=", "id must be non-empty"),
    *((f"?id={id}", "id must be a uuid: uuid string is wrong length") for id in (TARGET[1:], TARGET + "5")),
    (f"?id={TARGET.replace('-', '!')}", "id must be a uuid: uuid is improperly formatted"),
    ("?address=1.2.3.4", "address must be in IP:port format: not an ip:port"),
    ("?address=:1", "address must be in IP:port format: no IP"),
    ("?address=1.2.3.4:", "address must be in IP:port format: no port"),
    *(
        (
            f"?address=1.2.3.4:{port}",
            f'address must be in IP:port format: invalid port "{port}" parsing "1.2.3.4:{port}"',
        )
        for port in ("65536", "65537", "-1", "http")
    ),
]
TRANSFERS = [
    *(Case(f"PUT {TRANSFER}{query}", 400, text, TEXT, dialect=3) for query, text in FORMS),
    Case(
        f"PUT {TRANSFER}?address=n2:1",
        200,
        transferred(OTHER, "false"),
        JSON,
        TransferLeadership(address="n2:1"),
        GIVEN,
    ),
    Case(
        f"PUT {TRANSFER}?address=foo:1",
        400,
        'address must be in IP:port format: ParseAddr("foo"): unable to parse IP',
        TEXT,
        TransferLeadership(address="foo:1"),
        refused(NOT_FOUND),
    ),
    Case(f"GET {TRANSFER}?address=nope", 405, "Invalid method", TEXT),
    Case(f"PUT {TRANSFER}?id=foo&region=x", 500, "No path to region", TEXT),
    Case(f"PUT {TRANSFER}?id=id-5", 200, transferred(OTHER, "false"), JSON, TWO_ID, GIVEN),
    Case(f"POST {TRANSFER}?id=id-4", 200, transferred(SAME, "true"), JSON, TransferLeadership(id="id-4"), KEPT),
    Case(
        f"PUT {TRANSFER}?id={TARGET}",
        200,
        transferred(OTHER, "false"),
        JSON,
        TransferLeadership(id=TARGET),
        GIVEN,
        dialect=3,
    ),
    Case(f"PUT {TRANSFER}?address=127.0.0.1:4657", 200, transferred(OTHER, "false"), JSON, TWO_ADDRESS, GIVEN),
    Case(
        f"PUT {TRANSFER}?id=id-5",
        400,
        'id "id-5" was not found in the Raft configuration',
        TEXT,
        TWO_ID,
        refused(NOT_FOUND, {"id": "id-5"}, forwarded=True),
    ),
    Case(f"PUT {TRANSFER}?id=id-5", 500, "No cluster leader", REFUSED, TWO_ID, refused(NO_LEADER)),
    Case(f"PUT {TRANSFER}?id=id-5", 500, f"{FAILED}node is not a voter", REFUSED, TWO_ID, refused(NOT_A_VOTER)),
    Case(f"PUT {TRANSFER}?id=id-5", 500, f"{FAILED}leadership transfer timeout", REFUSED, TWO_ID, refused(NOT_TAKEN)),
    Case(
        f"PUT {TRANSFER}?id=id-5",
        500,
        f"{FAILED}leadership transfer timeout; the target may still take over",
        UNKNOWN,
        TWO_ID,
        unknown(NOT_TAKEN),
    ),
    Case(
        f"PUT {TRANSFER}?id=id-5",
        500,
        f"rpc error: {FAILED}leadership transfer in progress",
        REFUSED,
        TWO_ID,
        refused(TRANSFERRING, forwarded=True),
    ),
    Case(
        f"PUT {TRANSFER}?address=[::1]:65535",
        200,
        transferred(OTHER, "false"),
        JSON,
        TransferLeadership(address="[::1]:65535"),
        GIVEN,
    ),
]


@pytest.mark.parametrize("case", TRANSFERS, ids=names)
async def test_transfer(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)


@pytest.mark.parametrize(
    ("query", "error"),
    [
        ("id=" + quote("éééééééé-éééé-€€€a"), b"improperly formatted"),
        ("address=127.0.0.1:" + "1" * 4400, b"invalid port"),
    ],
    ids=["multibyte ID", "huge port"],
)
async def test_malformed_target_is_rejected(server: HttpServer, agent: FakeAgent, query: str, error: bytes) -> None:
    agent.raft_protocol = 3
    reply = await exchange(server.port, f"PUT {TRANSFER}?{query}")
    assert reply.status == "HTTP/1.1 400 Bad Request"
    assert error in reply.body
