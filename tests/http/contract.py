"""Cases of the API contract: a request, and the exact status line, headers and body of its response.

They show what the node is asked, and what cases/*.yaml, with real servers, does not have already.
"""

import re
from dataclasses import dataclass, field

from raftsim.http.http_server import HttpServer
from raftsim.server.requests import Outcome, ReadMembership, Request
from tests.http.fakes import FakeAgent, exchange, ok, status_of

JSON = {"Content-Type": "application/json"}
TEXT = {"Content-Type": "text/plain; charset=utf-8"}
HTML = {"Content-Type": "text/html; charset=utf-8"}
REFUSED = {**TEXT, "X-Raft-Outcome": "refused"}
UNKNOWN = {**TEXT, "X-Raft-Outcome": "unknown"}
STALE_TEXT = "Expect `true` or `false` for `stale` query string parameter"

_COMMON = {
    "Vary": "Accept-Encoding",
    "Server": "raftsim",
    "Raftsim": "1",
    "X-Raft-Term": "3",
    "X-Raft-Commit-Index": "17",
}
_SHARED = re.compile(r"\S+ /v1/(vars\b|var/)")  # with CORS headers
_WRITE = re.compile(r"(PUT|POST|DELETE) /v1/var/(?!.*lock-renew)")
_DATE = re.compile(r"(Mon|Tue|Wed|Thu|Fri|Sat|Sun), \d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d GMT")
_REASONS = {
    200: "OK",
    204: "No Content",
    307: "Temporary Redirect",
    400: "Bad Request",
    403: "Forbidden",
    404: "Not Found",
    405: "Method Not Allowed",
    409: "Conflict",
    429: "Too Many Requests",
    500: "Internal Server Error",
    501: "Not Implemented",
}


@dataclass
class Case:
    """`request` ("GET /path") with the body `send` gets this response. `asks`: the expected request to the node."""

    request: str
    status: int
    body: str = ""
    headers: dict[str, str] = field(default_factory=dict)
    asks: Request | None = None
    outcome: Outcome = field(default_factory=ok)
    send: str = ""
    dialect: int = 2
    role: str = "leader"
    length: int | None = None  # Content-Length of a HEAD response


def after_leader(text: str) -> Request | None:
    """The request to the node before an error that Nomad's leader finds: a missing leader is reported first."""
    return ReadMembership() if text.startswith("RPC Error::") else None


def names(case: Case) -> str:
    return f"{case.request} {case.outcome.reason} {case.send}"[:90]


async def check(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    agent.outcome, agent.raft_protocol, agent.state = case.outcome, case.dialect, status_of(case.role)
    reply = await exchange(server.port, case.request, case.send.encode())
    body = case.body.encode()
    unsized = case.status == 204 or (case.request.startswith("HEAD ") and case.length is None)
    length = {} if unsized else {"Content-Length": str(case.length or len(body))}
    vary = {"Vary": "Accept-Encoding, Origin"} if _SHARED.match(case.request) else {}
    refused_write = case.asks and case.status in (400, 500) and _WRITE.match(case.request)
    index = {"X-Nomad-Index": "0"} if refused_write else {}
    assert _DATE.fullmatch(reply.headers.pop("Date"))
    assert reply.status == f"HTTP/1.1 {case.status} {_REASONS[case.status]}"
    assert reply.headers == {**_COMMON, **vary, **index, **case.headers, **length}
    assert reply.body == body
    assert agent.asked == ([case.asks] if case.asks else [])
