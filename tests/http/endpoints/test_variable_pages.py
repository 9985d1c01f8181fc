"""Check that long variable lists behave like short ones, including pagination, filters, and permissions."""

import asyncio
import gzip
import json
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

import pytest

from raftsim.http.compression import MAX_CODED_BYTES
from raftsim.http.endpoints import variable_pages
from raftsim.http.endpoints.variable_json import encode_variables, without_secrets
from raftsim.http.endpoints.variable_pages import ListOptions, variable_page
from raftsim.http.filters.request_filter import RequestFilter
from raftsim.http.go_json import encode
from raftsim.http.http_server import HttpServer
from raftsim.http.params import read_params
from raftsim.http.query import parse_query
from raftsim.machine.acl_permissions import EVERYTHING, Access
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.base import run_to_completion
from raftsim.machine.variable_commands import MIN_TTL_NS, acquire_command, put_command
from raftsim.machine.variable_table import BLOCK
from raftsim.machine.variables import Variables
from raftsim.network.time_slices import SLICE_S
from tests.http.fakes import Client, FakeAgent, exchange, ok
from tests.polling import eventually

COUNT = 1000


@pytest.fixture(scope="module")
def machine() -> Variables:
    machine = Variables()
    for number in range(COUNT):
        space = "default" if number % 3 else "other"
        machine.apply(number + 2, put_command(space, f"a/{number:04}", {"k": "v"}, None, 1))
    machine.apply(COUNT + 2, acquire_command("default", "a/0001", None, 1, "secret", MIN_TTL_NS, 0))
    return machine


def page(machine: Variables, query: str, access: Access = EVERYTHING) -> tuple[bytes, str]:
    """Return the response body and the next page's token."""
    params = read_params(parse_query(query))
    options = ListOptions(access, RequestFilter(params.filter), "pretty" in query)
    listed = machine.query(("list", "*", params.prefix))["variables"]
    response = variable_page(listed, options, params, {})
    return b"".join(run_to_completion(response.body)), response.headers.get("X-Nomad-Nexttoken", "")


def pages(machine: Variables, query: str, access: Access) -> Iterator[dict[str, Any]]:
    body, token = page(machine, query, access)
    yield from json.loads(body)
    while token:
        body, token = page(machine, f"{query}&next_token={token}", access)
        yield from json.loads(body)


def test_body_matches_the_encoded_list(machine: Variables) -> None:
    listed = [variable for variable in machine.query(("list", "*", ""))["variables"] if "Lock" not in variable]
    query = f"filter={quote('Path != a/0001')}"
    for _ in range(2):  # the second time, the parts are cached
        assert page(machine, query) == (encode(listed), "")
        assert page(machine, f"{query}&pretty") == (encode(listed, pretty=True), "")
    assert page(machine, "prefix=b") == (b"[]", "")
    assert page(machine, "prefix=b&pretty") == (b"[]\n", "")


LISTS = Access(
    policies={"p": read_rules('namespace "default" { variables { path "a/00*" { capabilities = ["list"] } } }')}
)


@pytest.mark.parametrize("access", [EVERYTHING, LISTS])
@pytest.mark.parametrize(
    "query", ["per_page=1000", "per_page=999", "per_page=7", "per_page=100&filter=Path+contains+1"]
)
def test_pages_add_up_to_the_full_list(machine: Variables, query: str, access: Access) -> None:
    whole = json.loads(page(machine, query.partition("&")[2], access)[0])
    assert list(pages(machine, query, access)) == whole
    assert len(whole) > 10


def test_each_token_sees_its_own_part_of_a_shared_list(machine: Variables) -> None:
    """This holds even when a token's permissions change, because results cached for other permissions aren't reused."""
    everything = json.loads(page(machine, "")[0])
    assert len(everything) == COUNT
    assert "Lock" in everything[0]
    allowed = json.loads(page(machine, "", LISTS)[0])
    assert {variable["Namespace"] for variable in allowed} == {"default"}
    assert all(variable["Path"].startswith("a/00") and "Lock" not in variable for variable in allowed)
    denied = Access(
        policies={"p": read_rules('namespace "default" { variables { path "a/*" { capabilities = ["deny"] } } }')}
    )
    assert page(machine, "", denied) == (b"[]", "")


async def test_body_over_a_megabyte_is_chunked(server: HttpServer, agent: FakeAgent) -> None:
    machine = Variables()
    for number in range(9000):
        machine.apply(number + 2, put_command("default", f"a/{number:04}", {"k": "v"}, None, 10**18))
    agent.outcome = ok(machine.query(("list", "default", "")))
    plain = await exchange(server.port, "GET /v1/vars")
    assert len(plain.body) > MAX_CODED_BYTES
    assert plain.body == encode(list(machine.query(("list", "default", ""))["variables"]))
    assert plain.headers["Transfer-Encoding"] == "chunked"
    uncoded = await exchange(server.port, "GET /v1/vars", headers=["Accept-Encoding: gzip"])
    assert ("Content-Encoding" in uncoded.headers, uncoded.body) == (False, plain.body)
    old = await Client.connect(server.port)
    old.send(b"GET /v1/vars HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
    reply = await old.reply()
    assert (reply.headers["Content-Length"], reply.body) == (str(len(plain.body)), plain.body)
    await old.close()
    agent.outcome = ok(machine.query(("list", "default", "a/0")))
    short = await exchange(server.port, "GET /v1/vars", headers=["Accept-Encoding: gzip"])
    assert len(json.loads(gzip.decompress(short.body))) == 1000


class WorkClock:
    """A CPU clock that only advances when a list visits or encodes a variable. A slice is 100 of those steps."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.steps = 0

        def visit(variable, access):
            self.steps += 1
            return without_secrets(variable, access)

        def encode_all(variables, *, pretty):
            self.steps += len(variables)
            return encode_variables(variables, pretty=pretty)

        monkeypatch.setattr(variable_pages, "without_secrets", visit)
        monkeypatch.setattr(variable_pages, "encode_variables", encode_all)

    def thread_time(self) -> float:
        return self.steps * SLICE_S / 100

    perf_counter = thread_time


async def test_many_lists_are_spread_over_event_loop_iterations(agent: FakeAgent, monkeypatch) -> None:
    count = 12 * BLOCK
    machine = Variables()
    for number in range(count):
        machine.apply(number + 2, put_command("default", f"a/{number:04}", {"k": "v"}, None, 10**18))
    agent.outcome = ok(machine.query(("list", "default", "")))
    agent.held = True
    clock = WorkClock(monkeypatch)
    server = HttpServer(agent, "127.0.0.1", 0, cpu_clock=clock)
    await server.start()
    try:
        targets = ["/v1/vars"] * 10 + [f"/v1/vars?filter=Path+!=+{number}" for number in range(10)]
        listing = asyncio.gather(*(exchange(server.port, f"GET {target}") for target in targets))
        await eventually(lambda: len(agent.waiting) == len(targets))
        agent.release()
        busiest = 0
        while not listing.done():
            before = clock.steps
            await asyncio.sleep(0)
            busiest = max(busiest, clock.steps - before)
    finally:
        await server.stop()
    assert len({reply.body for reply in await listing}) == 1
    assert (
        clock.steps >= 21 * count
    )  # Each filtered list visits and encodes every variable. The others share their JSON.
    assert busiest <= 2 * (100 + BLOCK)  # two slices, each of which may end by encoding a whole block
