"""The HTTP API reference lists every endpoint, parameter, header and outcome of the code."""

import re
from pathlib import Path

import raftsim.http
from raftsim.http import routes
from raftsim.http.acl_requirements import MANAGEMENT_ONLY
from raftsim.http.endpoints.nomad_stubs import absent_routes
from raftsim.http.outcome_errors import failure_response
from raftsim.http.raft_configuration import RaftConfiguration, RaftServer
from raftsim.network.faults import Faults
from raftsim.server import requests
from raftsim.server.requests import LAST_VOTER, NOT_FOUND, REFUSED, TOO_OLD, UNKNOWN, Outcome
from raftsim.sim.world import World
from tests.docs.tables import REFERENCE, Table, table, tables

PAGE = REFERENCE / "http-api.md"
EXTENSIONS = REFERENCE / "extensions-api.md"
PAGES = [PAGE, *(REFERENCE / name for name in re.findall(r"[\w-]+\.md", str(table(PAGE, "Endpoints").rows)))]
SOURCES = sorted(Path(raftsim.http.__path__[0]).rglob("*.py"))
DETAILS = {
    NOT_FOUND: {"address": "ADDRESS"},
    TOO_OLD: {"needed": "N", "servers": ["NAME"]},
    LAST_VOTER: (),
    "unreachable": "ADDRESS",
    "busy": "LIMIT",
    "invalid": "...",
    "bad result": "REASON",
    "lagging": "...",
    "too large": "SIZE",
    "not caught up": {"empty": False},
}


def rows_of(first_column: str) -> list[list[str]]:
    """Return the rows of the HTTP reference's tables that start with this column."""
    return [row for page in PAGES for found in tables(page) if found.heading[0] == first_column for row in found.rows]


def permissions() -> dict[str, str]:
    return Table(["Path", "Description", "Permission"], rows_of("Path")).column("Permission")


def errors() -> set[tuple[int, str]]:
    """Return a (status, message) pair for each documented error message."""
    rows = rows_of("Status")
    return {
        (int(row[0].strip("`")), text)
        for row in rows
        for text in re.findall(r"``(.+?)``|`(.+?)`", row[1])
        for text in text
        if text
    }


def test_documented_endpoints_match_routes() -> None:
    paths = set(permissions())
    absent = {path.rstrip("/") for path, _ in absent_routes()} - {"/v1/nodes"}  # described together
    exact = {"/".join(segment or "" for segment in segments) for segments in routes._EXACT} - absent
    trees = {"/".join(segment or "" for segment in segments) for segments in routes._SUBTREES} - absent
    assert exact <= paths
    assert {path for path in paths - exact if not path.startswith(tuple(trees))} == set()
    assert all(any(path.startswith(f"{tree}/") for path in paths) for tree in trees)


def test_endpoint_permissions_are_documented() -> None:
    for path, permission in permissions().items():
        trees = [key for key in routes.ROUTES if key.endswith("/") and path.startswith(key)]
        need = routes.ROUTES[path if path in routes.ROUTES else max(trees, key=len)].requirement
        assert permission, path
        if need.allows in (None, MANAGEMENT_ONLY.allows):
            level = permission.partition(",")[0].removesuffix(" token")
            assert level == ("None" if need.allows is None else "Management"), path


def test_every_query_parameter_is_documented() -> None:
    read = set()
    for source in SOURCES:
        text = source.read_text()
        read |= set(re.findall(r'(?:query|request\.query)\.(?:first|get)\("(\w+)"', text))
        read |= set(re.findall(r'"(\w+)" (?:not )?in (?:request\.)?query\b', text))
    documented = {row[0].strip("`") for row in rows_of("Parameter")}
    assert documented == read


def test_every_header_is_documented() -> None:
    literals = {
        name
        for source in SOURCES
        for name in re.findall(r'(?:"|\\n)((?:X-|Raftsim)[\w-]*)(?:"|: )', source.read_text())
    }
    assert set(table(PAGE, "Headers").column("Description")) == literals | {"Raftsim"}


def test_every_error_response_is_documented() -> None:
    reasons = {value for name, value in vars(requests).items() if name.isupper() and isinstance(value, str)}
    documented = errors()
    for reason in sorted(reasons - {requests.OK, REFUSED, UNKNOWN}):
        detail = DETAILS.get(reason)
        for outcome in (
            Outcome("refused", reason=reason, detail=detail),
            Outcome("unknown", reason=reason, detail=detail),
        ):
            answer = failure_response(outcome)
            assert (answer.status, answer.body.decode()) in documented


def test_raft_configuration_fields_are_documented() -> None:
    fields = tables(REFERENCE / "raft-api.md", "List the peers")[-1].column("Type")
    server_fields = [f"Servers[].{name}" for name in RaftServer.__annotations__]
    assert list(fields) == [*RaftConfiguration.__annotations__, *server_fields]


def test_status_keys_are_documented() -> None:
    node = World(1, seed=1).hosts["n1"].node
    assert node is not None
    status = node.view.status()
    keys, why = tables(EXTENSIONS, "Server status")
    assert sorted(keys.column("Description")) == sorted(status)
    assert list(why.column("Description")) == list(status["why"])


async def test_fault_fields_are_documented() -> None:
    faults = table(EXTENSIONS, "Fault injection")
    assert list(faults.column("Contents")) == list(Faults()._parsers)
