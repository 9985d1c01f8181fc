"""/v1/agent/join and /v1/agent/force-leave."""

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.server.requests import STOPPED, ContactServers, ForceLeave
from tests.http.contract import JSON, REFUSED, TEXT, Case, check, names
from tests.http.fakes import FakeAgent, ok, refused

JOIN, LEAVE = "/v1/agent/join", "/v1/agent/force-leave"
A, B = "127.0.0.1:4648", "other"
ONE, BOTH = {"joined": 1, "errors": []}, {"joined": 0, "errors": ["a", "b"]}
BOTH_SHOWN = '{"error":"2 errors occurred:\\n\\t* a\\n\\t* b\\n\\n","num_joined":0,"warning":""}'
FAILED = {"joined": 0, "errors": ["failed to reach other"]}
FAILED_SHOWN = '{"error":"1 error occurred:\\n\\t* failed to reach other\\n\\n","num_joined":0,"warning":""}'

CASES = [
    Case(
        f"PUT {JOIN}?address={A}", 200, '{"error":"","num_joined":1,"warning":""}', JSON, ContactServers((A,)), ok(ONE)
    ),
    Case(f"POST {JOIN}?address={A}&address={B}", 200, BOTH_SHOWN, JSON, ContactServers((A, B)), ok(BOTH)),
    Case(f"PUT {JOIN}?address={B}", 200, FAILED_SHOWN, JSON, ContactServers((B,)), ok(FAILED)),
    Case(  # Nomad's clients treat any error as a failure
        f"PUT {JOIN}?address={B}&address={A}",
        200,
        '{"error":"","num_joined":1,"warning":""}',
        JSON,
        ContactServers((B, A)),
        ok({**FAILED, "joined": 1}),
    ),
    Case(f"PUT {JOIN}", 400, "missing address to join", TEXT),
    Case(f"PUT {JOIN}?address=", 400, "missing address to join", TEXT),
    Case(f"PUT {JOIN}?" + "&".join(["address=a"] * 26), 400, "too many addresses to join (the limit is 25)", TEXT),
    Case(f"GET {JOIN}?address={A}", 405, "Invalid method", TEXT),
    Case(f"POST {LEAVE}?node=nope", 200, asks=ForceLeave("nope")),
    Case(f"PUT {LEAVE}?node=n1.global&prune=1", 200, asks=ForceLeave("n1.global", prune=True)),
    Case(f"PUT {LEAVE}?node=n1.global&prune=false", 200, asks=ForceLeave("n1.global")),
    Case(f"PUT {LEAVE}?node=x&prune=perhaps", 400, "invalid prune value", TEXT),
    Case(f"PUT {LEAVE}", 400, "missing node to force leave", TEXT),
    Case(f"PUT {LEAVE}?node=&prune=1", 400, "missing node to force leave", TEXT),
    Case(f"PUT {LEAVE}?node=x", 500, "raft is already shutdown", REFUSED, ForceLeave("x"), refused(STOPPED)),
    Case(f"PUT {JOIN}?address={A}", 500, "raft is already shutdown", REFUSED, ContactServers((A,)), refused(STOPPED)),
]


@pytest.mark.parametrize("case", CASES, ids=names)
async def test_contract(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)
