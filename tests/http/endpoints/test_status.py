"""Test routing, redirects, /v1/status/, /v1/regions, /v1/agent/, and /v1/raftsim/."""

from dataclasses import replace

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.machine import root_keys
from raftsim.server.requests import INVALID, NO_LEADER, Query, ReadMembership, ReadStatus, SetCompaction
from tests.http.contract import HTML, JSON, REFUSED, STALE_TEXT, TEXT, Case, check, names
from tests.http.fakes import SETTINGS, FakeAgent, membership, ok, refused

PEER = "/v1/operator/raft/peer"
LOCAL, LEADER = ReadMembership(stale=True), ReadMembership(stale=False)
MEMBERS = ok(membership())
NONE = refused(NO_LEADER)

TRANSPORT = [
    Case("GET /v1/status%2Fleader", 404),
    Case("HEAD /v1/nope", 404),
    Case("GET /", 307, '<a href="/ui/">Temporary Redirect</a>.\n\n', {**HTML, "Location": "/ui/"}),
    Case("GET /?a=b", 307, '<a href="/ui/?a=b">Temporary Redirect</a>.\n\n', {**HTML, "Location": "/ui/?a=b"}),
    Case("HEAD /", 307, "", {**HTML, "Location": "/ui/"}),
    Case("POST /", 307, "", {"Location": "/ui/"}),
    Case("PUT /v1/var", 307, "", {"Location": "/v1/var/"}),
    Case("DELETE //v1/./x/../operator//raft/peer?id=a%22", 307, "", {"Location": f"{PEER}?id=a%22"}),
    Case("PUT /v1/operator/raft?a&b", 307, "", {"Location": "/v1/operator/raft/?a&b"}),
    Case("PUT //evil.example/%41", 307, "", {"Location": "/evil.example/%41"}),
    Case("PUT /v1//<%C3%A9>", 307, "", {"Location": "/v1/%3C%C3%A9%3E"}),
    Case("GET /v1/%zz", 400, "400 Bad Request", TEXT),
    Case("GET /v1/%6fperator/raft/", 404, "Invalid method", TEXT),
    Case("GET http://h:1/v1/regions?a", 200, '["global"]', JSON),
]

STATUS = [
    Case("GET /v1/status/leader", 200, '"127.0.0.1:4647"', JSON, LEADER, MEMBERS),
    Case("GET /v1/status/leader?stale=", 200, '""', JSON, LOCAL, ok(membership(""))),
    Case("GET /v1/status/leader?pretty", 200, '"127.0.0.1:4647"\n', JSON, LEADER, MEMBERS),
    Case("GET /v1/status/leader", 500, "No cluster leader", REFUSED, LEADER, NONE),
    Case("GET /v1/status/leader?stale=2", 400, STALE_TEXT, TEXT),
    Case("GET /v1/status/leader?region=x", 500, "No path to region", TEXT),
    Case("HEAD /v1/status/leader", 405, "", TEXT, length=14),
    Case("GET /v1/status/peers", 200, '["127.0.0.1:4647","127.0.0.1:4657"]', JSON, LEADER, MEMBERS),
    Case("GET /v1/status/peers?pretty=0", 200, "[]", JSON, LEADER, ok({"leader": "", "servers": ()})),
    Case("GET /v1/status/peers?pretty=false", 200, "[]\n", JSON, LEADER, ok({"leader": "", "servers": []})),
    Case(
        "GET /v1/status/peers?pretty=1",
        200,
        '[\n    "127.0.0.1:4647",\n    "127.0.0.1:4657"\n]\n',
        JSON,
        LEADER,
        MEMBERS,
    ),
    Case("GET /v1/regions?region=nowhere&stale", 200, '["global"]', JSON),
    Case("GET /v1/regions?index=x", 400, "Invalid index", TEXT),
]

HEALTHY = '{"server":{"message":"ok","ok":true}}'
NO_CLIENT = '"client":{"ok":false,"message":"client not enabled"}'
HEALTH = "/v1/agent/health"
ALONE = (
    '{"Members":[{"Addr":"127.0.0.1","DelegateCur":4,"DelegateMax":5,"DelegateMin":2,"Name":"n1.global","Port":4647,'
    '"ProtocolCur":2,"ProtocolMax":5,"ProtocolMin":1,"Status":"alive","Tags":{"bootstrap":"1","build":"0.1.0",'
    '"dc":"dc1","expect":"1","id":"127.0.0.1:4647","port":"4647","raft_vsn":"2","region":"global","revision":"","role":"nomad",'
    '"rpc_addr":"127.0.0.1","vsn":"1"}}],"ServerDC":"dc1","ServerName":"n1","ServerRegion":"global"}'
)
AGENT = [
    Case("GET /v1/agent/members", 200, ALONE, JSON),
    Case("GET /v1/agent/members?region=nowhere&stale=true", 200, ALONE, JSON),
    Case("GET /v1/agent/members?stale=x", 400, STALE_TEXT, TEXT),
    Case("HEAD /v1/agent/members", 405, "", TEXT, length=14),
    Case("POST /v1/agent/servers", 501, "Invalid method", TEXT),
    Case(f"GET {HEALTH}", 200, HEALTHY, JSON, LEADER, MEMBERS),
    Case(f"GET {HEALTH}?type=server&type=bogus", 200, HEALTHY, JSON, LEADER, MEMBERS),
    Case(f"GET {HEALTH}?type=bogus", 200, "{}", JSON),
    Case(
        f"GET {HEALTH}?type=client&type=server",
        500,
        f'{{{NO_CLIENT},"server":{{"ok":true,"message":"ok"}}}}',
        TEXT,
        LEADER,
        MEMBERS,
    ),
    Case(f"GET {HEALTH}", 500, '{"server":{"ok":false,"message":"No cluster leader"}}', TEXT, LEADER, NONE),
    Case(f"GET {HEALTH}?stale", 500, '{"server":{"ok":false,"message":"no leader"}}', TEXT, LOCAL, ok(membership(""))),
    Case(f"GET {HEALTH}?region=x", 500, '{"server":{"ok":false,"message":"No path to region"}}', TEXT),
    Case(f"GET {HEALTH}?stale=x", 400, STALE_TEXT, TEXT),
    Case(f"PUT {HEALTH}", 405, "Invalid method", TEXT),
]

ANY_QUERY = Query(("acl-bootstrap",))
FRESH = {"X-Nomad-Index": "0", "X-Nomad-Knownleader": "true", "X-Nomad-Lastcontact": "0"}
RELATED = [
    Case("GET /v1/nodes?prefix=1", 200, "[]", {**JSON, **FRESH}, ANY_QUERY),
    Case("GET /v1/nodes", 500, "No cluster leader", REFUSED, ANY_QUERY, NONE),
    Case("GET /v1/nodes?region=x", 500, "No path to region", TEXT),
    Case("POST /v1/nodes", 405, "Invalid method", TEXT),
    Case("GET /.well-known/jwks.json", 500, "No cluster leader", REFUSED, Query(root_keys.QUERY), NONE),
    Case("GET /.well-known/jwks.json?region=x", 500, "No path to region", TEXT),
    Case("PUT /v1/system/gc?region=x", 500, "No path to region", TEXT),
    Case("GET /v1/system/reconcile/summaries", 405, "Invalid method", TEXT),
]

OWN = [
    Case("PUT /v1/raftsim/status", 405, "Invalid method", TEXT),
    Case("GET /v1/raftsim/fault", 403, "this server was started without -faults", TEXT),
    Case("PUT /v1/raftsim/fault", 403, "this server was started without -faults", TEXT, send="{}"),
    Case("GET /v1/raftsim/fault/link", 403, "this server was started without -faults", TEXT),
    Case("PUT /v1/raftsim/fault/link", 403, "this server was started without -faults", TEXT, send="{}"),
    Case("POST /v1/raftsim/fault/link", 405, "Invalid method", TEXT, send="{}"),
    Case("GET /v1/raftsim/nope", 404),
]


NO_CLIENTS = "The request has no effect, because raftsim has no client nodes."
DEV_AGENT = [
    Case("GET /v1/agent/servers", 200, '["127.0.0.1:4647"]', JSON),
    Case("PUT /v1/agent/servers?address=1.2.3.4:4647", 200, "", {"X-Raftsim-Note": NO_CLIENTS}),
    Case("POST /v1/agent/servers", 400, "missing server address", TEXT),
]


@pytest.mark.parametrize("case", DEV_AGENT, ids=names)
async def test_agent_servers_in_dev_mode(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    agent.api_settings = replace(SETTINGS, dev_mode=True)
    await check(server, agent, case)


# /v1/raftsim/status of the leader, and /v1/raftsim/compaction

STATUS_PATH, COMPACTION = "/v1/raftsim/status", "/v1/raftsim/compaction"
LEADERS = ReadStatus(leader=True)
POLICY = {"snapshot_threshold_entries": 5, "snapshot_threshold_bytes": 6, "trailing_entries": 7, "trailing_bytes": 8}
SHOWN = '{"snapshot_threshold_bytes":6,"snapshot_threshold_entries":5,"trailing_bytes":8,"trailing_entries":7}'
PUT = f"PUT {COMPACTION}"
NO_NUMBER = '"trailing_entries" must be an integer'
NAMES = "snapshot_threshold_entries, snapshot_threshold_bytes, trailing_entries, trailing_bytes"


STATUS_AND_COMPACTION = [
    Case(f"GET {STATUS_PATH}?leader", 200, '{"term":4}', JSON, LEADERS, ok({"term": 4})),
    Case(f"GET {STATUS_PATH}?leader=true", 500, "No cluster leader", REFUSED, LEADERS, refused(NO_LEADER)),
    Case(PUT, 200, SHOWN, JSON, SetCompaction(5, 6, 7, 8), ok(POLICY), send=SHOWN),
    Case(PUT, 200, SHOWN, JSON, SetCompaction(trailing_entries=0), ok(POLICY), '{"trailing_entries": 0}'),
    Case(PUT, 200, SHOWN, JSON, SetCompaction(), ok(POLICY), "{}"),
    Case(
        PUT,
        400,
        "why",
        TEXT,
        SetCompaction(0),
        refused(INVALID, "why"),
        '{"snapshot_threshold_entries": 0}',
    ),
    Case(PUT, 400, NO_NUMBER, TEXT, send='{"trailing_entries": 1.5}'),
    Case(PUT, 400, NO_NUMBER, TEXT, send='{"trailing_entries": "1"}'),
    Case(PUT, 400, NO_NUMBER, TEXT, send='{"trailing_entries": 1e999}'),
    Case(PUT, 400, f'unknown compaction setting "trailing" (expected one of {NAMES})', TEXT, send='{"trailing": 1}'),
    Case(PUT, 400, "Request body is empty", TEXT),
    Case(f"DELETE {COMPACTION}", 405, "Invalid method", TEXT),
]


@pytest.mark.parametrize("case", [*TRANSPORT, *STATUS, *AGENT, *RELATED, *OWN, *STATUS_AND_COMPACTION], ids=names)
async def test_contract(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)
