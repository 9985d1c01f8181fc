"""A server with scripted answers on a real socket."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple


class Request(NamedTuple):
    method: str
    target: str
    headers: dict[str, str]
    body: str


class _Server(ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Print nothing when a command closes the connection early, which some tests cause."""


class Stub:
    """Answers by method and path. Any other request gets 404 without a body, as from Nomad."""

    def __init__(self) -> None:
        self.raftsim = True
        self.requests: list[Request] = []
        self.arrived = threading.Event()  # a request for the path "hold" has arrived and waits for `release`
        self.release = threading.Event()
        self.hold = ""
        self._answers: dict[tuple[str, str], tuple[int, str | bytes, dict[str, str]]] = {}
        self._server = _Server(("127.0.0.1", 0), self._handler())
        self._thread = threading.Thread(target=self._server.serve_forever, args=(0.01,))
        self._thread.start()

    @property
    def address(self) -> str:
        return f"http://127.0.0.1:{self._server.server_address[1]}"

    @property
    def asked(self) -> list[tuple[str, str]]:
        """Method and target of every request, without those that ask whether the server is raftsim."""
        return [(entry.method, entry.target) for entry in self.requests if entry.target != "/v1/raftsim/status"]

    def on(self, method: str, path: str, body: object = "", status: int = 200, **headers: str) -> None:
        """Set a response. Bodies other than strings and bytes become JSON. A query in `path` must also match."""
        self._answers[method, path] = (status, body if isinstance(body, str | bytes) else json.dumps(body), headers)

    def close(self) -> None:
        self.release.set()
        self._server.shutdown()
        self._thread.join()
        self._server.server_close()

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        stub = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True  # Otherwise, the body waits 40 ms for the headers to be acknowledged.

            def answer(self) -> None:
                sent = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                stub.requests.append(Request(self.command, self.path, dict(self.headers), sent))
                path = self.path.partition("?")[0]
                if path == stub.hold:
                    stub.arrived.set()
                    stub.release.wait(60)
                answers = (stub._answers.get((self.command, target)) for target in (self.path, path))
                status, body, headers = next(filter(None, answers), (404, "", {}))
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                if stub.raftsim:
                    self.send_header("Raftsim", "1")
                data = body.encode() if isinstance(body, str) else body
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            do_GET = do_POST = do_PUT = do_DELETE = answer  # noqa: N815 - the names that http.server calls

            def log_message(self, format: str, *args: object) -> None:
                """Keep the test output clean."""

        return Handler
