"""Tests of the runner itself: against known responses, every kind of wrong expectation must fail."""

import gzip
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from unittest.mock import Mock

import pytest
from ruamel.yaml import YAML

from tests.http.cases import archives
from tests.http.cases.case import Case, case
from tests.http.cases.described import undescribed
from tests.http.cases.match import TAGS, Mismatch
from tests.http.cases.pending import PENDING
from tests.http.cases.play import Play
from tests.http.cases.states import World, until
from tests.http.cases.wire import PATIENCE_S, SchemaError

BODY = '{"a":1,"b":[true,"x"],"c":{"d":1.5,"e":null}}'
STREAM = '{}{"Data":"bG9nZ2Vk","FileEvent":"log","File":"log"}{"Da'
MEMBERS = "/v1/raftsim/members"  # openapi.json describes other keys than BODY's
LINES = '{}\n{"Events":[{"Key":"k"}]}\n{}\n'


_GO = threading.Event()


class _Stub(BaseHTTPRequestHandler):
    """Serves a table of responses by path."""

    def do_GET(self) -> None:
        if self.path == "/slow":
            assert _GO.wait(PATIENCE_S)
        text = {"/frames": STREAM, "/lines": LINES, "/idle": "{}\n{}\n"}.get(self.path, BODY)
        if self.path == "/go":
            _GO.set()
        body = gzip.compress(text.encode()) if "gzip" in self.headers.get("Accept-Encoding", "") else text.encode()
        self.send_response(200)
        self.send_header("X-Kind", "known")
        if self.path == MEMBERS:
            self.send_header("Content-Type", "application/json")
        if body != text.encode():
            self.send_header("Content-Encoding", "gzip")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Log nothing."""


class _World(World):
    """A world with one stub for all servers."""

    def __init__(self, address: str) -> None:
        self.names = {"secret": "known"}
        self._address = address

    def address(self, to: str) -> str:
        assert to == "any"
        return self._address


@pytest.fixture(scope="module")
def world() -> Iterator[World]:
    with ThreadingHTTPServer(("127.0.0.1", 0), _Stub) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        yield _World(f"127.0.0.1:{server.server_port}")
        server.shutdown()
        thread.join()


def make_case(expectation: str, path: str = "/json") -> Case:
    yaml = YAML(typ="safe", pure=True)
    for tag in TAGS:
        yaml.register_class(tag)
    document = {"ask": f"GET {path}", "status": 200, **yaml.load(expectation)}
    return next(case("sample", document))


@pytest.mark.parametrize(
    ("path", "expectation"),
    [
        ("/json", f"{{text: '{BODY}', has: {{X-Kind: known, X-Other: ~}}, within: 60, after: 0}}"),
        ("/json", f"{{text: '{BODY}', has: {{Content-Encoding: gzip}}, headers: {{Accept-Encoding: gzip}}}}"),
        ("/json", "{like: '\"d\":1', has: {X-Kind: !like '^kn', x-kind: <secret>}}"),
        ("/json", "{json: {a: 1, b: [true, !is string], c: {d: !above 1, e: ~}}}"),
        ("/json", "{part: {a: !any x, b: !with x, c: {e: ~}}}"),
        ("/json", "{first: [{ask: GET /json, as: before}], holds: \"body['a'] == before['a'] == <before.a>\"}"),
        ("/frames", "{stream: {s: 30, frames: logged}}"),
        ("/lines", "{stream: {s: 30, has: Events, line: {Events: [{Key: k}]}}}"),
        ("/idle", "{stream: {s: 30, only: '{}'}}"),
    ],
)
def test_matching_expectations_pass(world: World, path: str, expectation: str) -> None:
    Play(make_case(expectation, path), world).run()


@pytest.mark.parametrize(
    ("path", "expectation"),
    [
        ("/json", "{status: 201}"),
        ("/json", "{has: {X-Kind: other}}"),
        ("/json", "{has: {X-Kind: ~}}"),
        ("/json", "{has: {X-Other: known}}"),
        ("/json", "{has: {X-Kind: !like '^other'}}"),
        ("/json", "{has: {Content-Encoding: gzip}}"),
        ("/json", f"{{text: '{BODY} '}}"),
        ("/json", '{text: ""}'),
        ("/json", "{like: '^a'}"),
        ("/json", "{json: {a: 1, b: [true, x]}}"),
        ("/json", "{json: {a: 1, b: [true, x], c: {d: 1.5, e: ~}, f: 1}}"),
        ("/json", "{json: {a: 1, b: [true, x], c: {d: 1.5}}}"),
        ("/json", "{json: {a: true, b: [true, x], c: {d: 1.5, e: ~}}}"),
        ("/json", "{json: {a: 1, b: [1, x], c: {d: 1.5, e: ~}}}"),
        ("/json", "{json: {a: 1, b: [x, true], c: {d: 1.5, e: ~}}}"),
        ("/json", "{json: !is array}"),
        ("/json", "{part: {a: 2}}"),
        ("/json", "{part: {missing: !any x}}"),
        ("/json", "{part: {b: [true]}}"),
        ("/json", "{part: {b: !with y}}"),
        ("/json", "{part: {a: !above 1}}"),
        ("/json", "{part: {a: !is string}}"),
        ("/json", "{part: {b: !is object}}"),
        ("/json", "{part: {c: {d: !is integer}}}"),
        ("/json", "{part: {a: !like '1'}}"),
        ("/json", "{holds: \"body['a'] == 2\"}"),
        ("/json", "{holds: \"body['missing']\"}"),
        ("/json", "{holds: [\"body['a']\", \"not body['b']\"]}"),
        ("/json", "{within: 0}"),
        ("/json", "{after: 600}"),
        ("/json", "{first: [{ask: GET /json, status: 404}]}"),
        ("/lines", "{part: {}}"),
        ("/frames", "{stream: {s: 30, frames: other}}"),
        ("/lines", "{stream: {s: 30, frames: k}}"),
        ("/lines", "{stream: {s: 30, has: other}}"),
        ("/lines", "{stream: {s: 30, only: '{}'}}"),
        ("/lines", "{stream: {s: 30, line: {Events: [{Key: other}]}}}"),
    ],
)
def test_mismatched_expectations_fail(world: World, path: str, expectation: str) -> None:
    with pytest.raises(Mismatch):
        Play(make_case(expectation, path), world).run()


def test_concurrent_requests_are_sent_before_the_response_arrives(world: World) -> None:
    expectation = "{meanwhile: [{ask: GET /go, in: 0.05, as: go}], within: 60, holds: go == body}"
    Play(make_case(expectation, "/slow"), world).run()


def test_eventual_expectation_fails_if_it_is_never_met(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tests.http.cases.play.EVENTUALLY_S", 0.2)
    with pytest.raises(Mismatch):
        Play(make_case("{part: {a: 2}, eventually: true}"), world).run()


def test_schema_error_is_not_retried(world: World) -> None:
    with pytest.raises(SchemaError, match=r"'\.a'"):
        until(lambda: world.read(MEMBERS, to="any"), "the members")
    with pytest.raises(SchemaError, match=r"'\.a'"):
        Play(make_case("{eventually: true}", MEMBERS), world).run()


def test_state_waits_for_a_server_but_not_for_a_missing_key() -> None:
    attempts = Mock(side_effect=[ConnectionRefusedError(), Mismatch("status 500"), KeyError("servers"), True])
    with pytest.raises(KeyError):
        until(attempts, "the members")


def test_missing_unsolicited_response_fails(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tests.http.cases.wire.UNASKED_S", 0.1)
    with pytest.raises(Mismatch, match="no response"):
        Play(make_case("{unasked: true}"), world).run()


@pytest.mark.parametrize(
    "expectation", ["{stats: 200}", "{first: [{ask: GET /json, sned: x}]}", "{meanwhile: [{ak: x}]}"]
)
def test_case_with_unknown_keys_or_values_is_invalid(expectation: str) -> None:
    with pytest.raises(ValueError, match="sample"):
        make_case(expectation)


def test_snapshot_checksums_are_verified() -> None:
    meta = b'{"Version":1,"ID":"","Index":1,"Term":1,"Peers":null,"Configuration":{},"ConfigurationIndex":1,"Size":2}'
    files = {archives.META: meta, archives.STATE: b"ab"}
    good = archives.pack({**files, archives.SUMS: archives.sums(files)})
    assert archives.check_archive(good, archives.digest(good))
    with pytest.raises(Mismatch, match="Digest"):
        archives.check_archive(good, archives.digest(b"other"))
    for how in archives.CHANGES.keys() - {"version 9"}:
        bad = archives.changed(good, how)
        with pytest.raises((Mismatch, ValueError)):
            archives.check_archive(bad, archives.digest(bad))


def test_pending_case_that_passes_fails_the_run() -> None:
    from tests.http.cases import test_cases  # parses every case file, so keep it out of collection

    pending = {param.id: mark for param in test_cases.PARAMS for mark in param.marks if mark.name == "xfail"}
    assert pending.keys() == PENDING.keys()
    assert all(mark.kwargs["strict"] for mark in pending.values())


def test_keys_missing_from_openapi_spec_are_reported() -> None:
    status = {"id": "a", "new": 1, "why": {"memory": None, "else": {}}, "followers": [{"id": "b"}, {"nobody": 0}]}
    assert undescribed("GET", "/v1/raftsim/status", 200, status) == [".followers.nobody", ".new", ".why.else"]
    token = {"AccessorID": "a", "SecretID": "b", "Roles": [{"ID": "c"}]}
    assert undescribed("POST", "/v1/acl/token/a", 200, token) == []
    assert undescribed("GET", "/v1/nowhere", 200, [{"a": 1}]) == [".a"]
