"""Test controlling a running cluster. Only the web UI can run actions, using the token in its URL."""

import json
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import Future
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse
from tempfile import TemporaryFile
from threading import Event, Semaphore, Thread
from typing import IO, Any
from urllib.parse import urlsplit

import pytest

from raftsim.base.errors import NoEffect, Refused
from raftsim.scenario.interactive.pace import Pace
from raftsim.trace.recent_events import BATCH_EVENTS
from raftsim.web.page_server import MAX_STEP_BYTES, MAX_VIEWERS, PageServer
from tests.polling import wait_until
from tests.web.asking import TIMEOUT_S, Answer, ask, error_of

CRASH = '{"crash": "leader"}'


def completed(answer: Callable[[], str]) -> Future[str]:
    """Return a completed future with the result of `answer`."""
    future: Future[str] = Future()
    try:
        future.set_result(answer())
    except Refused as refused:
        future.set_exception(refused)
    return future


class FakeRunner:
    """A fake that only records the steps."""

    steps = ("crash",)

    def __init__(self) -> None:
        self.script = ""
        self.holds = {"m1": {"kind": "vote"}}

    def do(self, step: dict[str, Any], **_: bool) -> Future[str]:
        return completed(lambda: self._note(step))

    def _note(self, step: dict[str, Any]) -> str:
        if "heal" in step:
            raise NoEffect("nothing is cut")
        if "crash" not in step:
            raise Refused("unknown step")
        self.script += json.dumps(step)
        return "n1 is gone"


@pytest.fixture
def runner() -> FakeRunner:
    return FakeRunner()


@pytest.fixture
def address(runner: FakeRunner) -> Iterator[str]:
    with PageServer(0, runner=runner) as server:
        yield server.url


def authorization(address: str) -> dict[str, str]:
    """Return the Authorization header for the token in the URL."""
    return {"Authorization": f"Bearer {urlsplit(address).fragment.removeprefix('token=')}"}


def do(address: str, body: str = CRASH, path: str = "/ui/do", **headers: str) -> Answer:
    """Send a step as the web UI does. Keyword arguments override headers, and an empty string removes one."""
    usual = {**authorization(address), "Origin": address.partition("/ui/")[0], "Content-Type": "application/json"}
    return ask(address, path, "POST", body, **{name: text for name, text in (usual | headers).items() if text})


def test_step_returns_result(address: str, runner: FakeRunner) -> None:
    answer = do(address, **{"Sec-Fetch-Site": "same-origin"})
    so_far = {"script": CRASH, "holds": runner.holds}
    assert (answer.status, json.loads(answer.body)) == (200, {"told": "n1 is gone", **so_far})
    offered = ask(address, "/ui/actions", **authorization(address))
    assert json.loads(offered.body) == {"steps": ["crash"], **so_far}
    refused = do(address, '{"fly": "n1"}')
    assert (refused.status, json.loads(refused.body)) == (200, {"error": "unknown step"})


def test_step_without_an_effect_is_reported_but_is_no_error(address, runner):
    answer = json.loads(do(address, '{"heal": "all"}').body)
    assert answer == {"told": "No effect: nothing is cut", "no_effect": True, "script": "", "holds": runner.holds}
    answer = json.loads(do(address, f'{{"steps": [{{"heal": "all"}}, {CRASH}]}}').body)
    assert (answer["told"], answer["script"]) == ("n1 is gone. No effect: nothing is cut", CRASH)


def test_batch_stops_at_first_rejected_step(address: str, runner: FakeRunner) -> None:
    answer = do(address, f'{{"steps": [{CRASH}, {CRASH}]}}')
    assert json.loads(answer.body) == {"told": "n1 is gone, n1 is gone", "script": CRASH * 2, "holds": runner.holds}
    answer = do(address, f'{{"steps": [{CRASH}, {{"fly": "n1"}}, {CRASH}]}}')
    assert json.loads(answer.body) == {"error": "unknown step", "script": CRASH * 3, "holds": runner.holds}
    for steps in ("1", '["crash"]'):
        answer = do(address, f'{{"steps": {steps}}}')
        assert "list of steps" in error_of(answer)


@pytest.mark.parametrize(
    ("status", "headers"),
    [
        (403, {"Authorization": ""}),
        (403, {"Authorization": "Bearer \u00e9"}),
        (403, {"Origin": "http://evil.example"}),
        (403, {"Origin": "null"}),
        (403, {"Sec-Fetch-Site": "same-site"}),  # another port of this machine
        (421, {"Host": "evil.example"}),
        (415, {"Content-Type": "text/plain"}),  # a form on any site can send this type without permission
    ],
)
def test_other_sites_cannot_run_steps(address: str, runner: FakeRunner, status: int, headers: dict[str, str]) -> None:
    assert do(address, **headers).status == status
    assert runner.script == ""


def test_listing_actions_requires_token(address: str) -> None:
    assert ask(address, "/ui/actions").status == 403


def test_invalid_steps(address: str, runner: FakeRunner) -> None:
    for body in ("", "[]", "{", "[" * MAX_STEP_BYTES):
        assert do(address, body).status == 400
    assert do(address, " " * (MAX_STEP_BYTES + 1)).status == 413
    assert runner.script == ""


def test_abandoned_request_closes_its_file() -> None:
    begun, over, file = Event(), Event(), TemporaryFile()  # noqa: SIM115

    def search(_: dict[str, Any]) -> IO[bytes]:
        begun.set()
        over.wait()
        return file

    with PageServer(0, search=search) as server:
        headers = {**authorization(server.url), "Content-Type": "application/json"}
        with closing(HTTPConnection(urlsplit(server.url).netloc)) as browser:
            browser.request("POST", "/ui/search", "{}", headers)
            assert begun.wait(TIMEOUT_S)
    over.set()
    wait_until(lambda: file.closed)


class FakeHistory:
    """A fake history of a simulated cluster that only describes the requested moment."""

    def go_back(self, time: float, nth: int, *, otherwise: bool = False) -> Future[str]:
        return completed(lambda: f"event {nth} at {time} s{' otherwise' * otherwise}")

    def undo(self) -> Future[str]:
        return completed(lambda: "undone")

    def recorded(self) -> Iterator[list[str]]:
        yield ["a", "b"]
        yield ["c"]


def test_rewind_and_undo() -> None:
    with PageServer(0, runner=FakeRunner(), clock=Pace(lambda: 0.0), past=FakeHistory()) as server:
        for body, description in (
            ('{"time": 1, "nth": 2}', "event 2 at 1.0 s"),
            ('{"time": 1.5, "nth": 1, "otherwise": true}', "event 1 at 1.5 s otherwise"),
            ('{"undo": "deed"}', "undone"),
        ):
            answer = do(server.url, body, path="/ui/back")
            assert (answer.status, json.loads(answer.body)["told"]) == (200, description)
        for body, cause in (('{"time": "x"}', "invalid rewind"), (f'{{"time": 1{"0" * 400}, "nth": 1}}', "too large")):
            assert cause in error_of(do(server.url, body, path="/ui/back"))
        assert do(server.url, '{"undo": "deed"}', path="/ui/back", Authorization="").status == 403
        assert ask(server.url, "/ui/recorded").body == b"a\nb\nc\n"


def test_clock_control() -> None:
    pace = Pace(lambda: 0.0)
    with PageServer(0, runner=FakeRunner(), clock=pace) as server:
        address = server.url
        for body in ('{"speed": 0}', '{"step_ms": 10}'):
            answer = do(address, body, path="/ui/time")
            assert (answer.status, json.loads(answer.body)) == (200, {"speed": 0})
        for body, cause in (
            ('{"speed": 1001}', "1000"),
            ('{"step_ms": "x"}', "invalid clock"),
            (f'{{"step_ms": 1{"0" * 400}}}', "too large"),
        ):
            assert cause in error_of(do(address, body, path="/ui/time"))
        assert do(address, '{"speed": 1}', path="/ui/time", Authorization="").status == 403
        assert json.loads(ask(address, "/ui/actions", **authorization(address)).body)["speed"] == 0
        assert pace.allows() == 0.01


# Pages that follow a cluster: there is a limit, a closed page is noticed, and the server stops in spite of them.


class Feed:
    """An endless feed. `closed` counts the generators that were closed."""

    def __init__(self) -> None:
        self.closed = Semaphore(0)

    def __call__(self) -> Generator[list[str]]:
        try:
            yield ["first"]
            while True:
                yield []
        finally:
            self.closed.release()


def follow(server: PageServer) -> HTTPResponse:
    """The connection stays open until the response is closed."""
    connection = HTTPConnection(urlsplit(server.url).netloc, timeout=TIMEOUT_S)
    connection.request("GET", "/ui/live", headers={"Connection": "close"})
    return connection.getresponse()


def test_closing_a_tab_frees_a_viewer_slot() -> None:
    feed = Feed()
    with PageServer(0, feed=feed) as server:
        pages = [follow(server) for _ in range(MAX_VIEWERS)]
        assert [page.readline() for page in pages] == [b"data: first\n"] * MAX_VIEWERS
        assert follow(server).status == 503
        pages[0].close()
        assert feed.closed.acquire(timeout=TIMEOUT_S)
        while (page := follow(server)).status == 503:
            pass
        assert page.readline() == b"data: first\n"
    for _ in pages:
        assert feed.closed.acquire(timeout=TIMEOUT_S)


def test_history_is_marked_as_past() -> None:
    """The marker lets the UI skip drawing intermediate states while it catches up."""
    feed = [["old"] * BATCH_EVENTS, [], ["new"]]
    with PageServer(0, feed=lambda: (lines for lines in feed)) as server:
        sent = follow(server).read().split(b"\n\n")
    assert sent == [b"event: past\n" + b"\n".join([b"data: old"] * BATCH_EVENTS), b"data:", b"data: new", b""]


class HangingRunner(FakeRunner):
    """A fake whose steps never end."""

    def __init__(self) -> None:
        super().__init__()
        self.begun = Event()

    def do(self, *_: object, **__: object) -> Future[str]:
        self.begun.set()
        return Future()


def test_shutdown_with_open_stream_and_pending_step() -> None:
    feed, runner = Feed(), HangingRunner()
    with PageServer(0, feed=feed, runner=runner) as server:
        page = follow(server)
        assert page.readline() == b"data: first\n"
        acting = Thread(target=_send_step_until_shutdown, args=(server.url,))
        acting.start()
        assert runner.begun.wait(TIMEOUT_S)
    page.close()
    acting.join(TIMEOUT_S)
    assert not acting.is_alive()
    assert feed.closed.acquire(timeout=TIMEOUT_S)


def _send_step_until_shutdown(address: str) -> None:
    with suppress(OSError, HTTPException):  # there is no response
        do(address)
