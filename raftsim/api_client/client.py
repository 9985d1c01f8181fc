"""The HTTP client of the commands. It is synchronous and imports little, so that a command starts fast.

The client reads Nomad's environment variables (NOMAD_ADDR, NOMAD_REGION, NOMAD_NAMESPACE, NOMAD_TOKEN, NOMAD_CACERT and
so on), which may point at a production cluster. So it sends changes only to servers that say they are raftsim.
"""

from __future__ import annotations

import copy
import json
import os
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, BinaryIO, NamedTuple
from urllib.parse import quote, unquote, urlencode

from raftsim.api_client.connectors import TlsOptions
from raftsim.api_client.http_connection import HttpConnection, HttpError, HttpResponse, IncompleteRead, TimeLimit
from raftsim.api_client.server_address import parse_address, split_login
from raftsim.base.errors import Failure

if TYPE_CHECKING:
    import hashlib


TIMEOUT_S = 30.0  # a working server answers sooner, after 5 s if there is no leader
TRANSFER_TIMEOUT_S = 600.0  # for the next part of a snapshot: servers write it to disk before they answer
TRANSFER_PART_BYTES = 64 << 10
MAX_ANSWER_BYTES = 64 << 20
_PROBE = "/v1/raftsim/status"
TOKEN = "X-Nomad-Token"

_NOT_RUNNING = (
    "is it running? 'raftsim demo' starts a cluster. To ask another server of it:"
    ' eval "$(raftsim cluster env)", or -address.'
)
_NO_LEADER = (
    "this needs a leader, and a leader needs a majority of the voters."
    " 'raftsim operator raft list-peers -stale' asks one server alone."
    " See: raftsim guide lost-quorum"
)
_ONE_ERROR = re.compile(r"1 error occurred:\n\t\* ")  # the list of a single error: its reason belongs on the first line
_HINTS = {  # by the error text of Nomad or of Go's HTTP server
    "No cluster leader": _NO_LEADER,
    "Client sent an HTTP request to an HTTPS server.": (
        "the server has TLS: its address begins with https. See: raftsim guide turn-on-tls"
    ),
}


class ApiError(Exception):
    """A failed request. `status` and `body` are those of the response, 0 and "" without one."""

    def __init__(self, message: str, *, status: int = 0, body: str = "", hint: str = "") -> None:
        super().__init__(message)
        self.status = status
        self.body = body
        self.hint = hint


class Answer(NamedTuple):
    """An answer of any status. `raftsim`: the server says that it is raftsim. `location`: of a redirect."""

    status: int
    text: str
    raftsim: bool
    location: str

    def document(self) -> Any:
        """The decoded JSON; None if the answer is something else."""
        try:
            return json.loads(self.text)
        except (ValueError, RecursionError):
            return None


class Client:
    """Sends requests to one server. Methods raise ApiError; a malformed address or token raises Failure at once.

    `address` has no login, so that messages can show it.
    """

    def __init__(
        self,
        address: str,
        *,
        region: str = "",
        namespace: str = "",
        token: str = "",
        allow_real_nomad: bool = False,
        tls: TlsOptions = TlsOptions(),  # noqa: B008 - it is immutable
    ) -> None:
        self.address, self.login = split_login(address if "://" in address else f"http://{address}")
        self.namespace = namespace
        self.tls = tls
        self.timeout_s = TIMEOUT_S
        self._connector, self._host, path, self._origin, self._proxy_headers = parse_address(self.address, tls)
        self._base = self._origin + path
        self.common = {"region": region, "namespace": namespace}  # parameters of every request; empty: not given
        if not is_header_value(token):
            raise Failure("Error initializing client: the token has a character that an HTTP header cannot have")
        login = unquote(self.login) or os.environ.get("NOMAD_HTTP_AUTH", "").strip("\r\n")
        self.headers = {**_authorization(login), **({TOKEN: token} if token else {})}
        self._allow_real_nomad = allow_real_nomad

    def without_nomad(self, headers: Mapping[str, str]) -> Client:
        """A client of the same server with these headers, and without the token, login and region of Nomad."""
        other = copy.copy(self)
        other.headers = {**_authorization(unquote(self.login)), **headers}
        other.common = {}
        return other

    def within(self, timeout_s: float) -> Client:
        """The same client, which waits no longer than this."""
        other = copy.copy(self)
        other.timeout_s = min(self.timeout_s, timeout_s)
        return other

    def at(self, address: str) -> Client:
        """A client of another server of the same cluster, with the same headers. Raises Failure for a bad address."""
        other = Client(address, tls=self.tls)
        other.headers = self.headers
        other.common = self.common
        return other

    def ask(self, path: str, document: object = None, **query: str) -> Answer:
        """GET `path`, or POST a document to a call that only reads; the answer of any status."""
        method = "GET" if document is None else "POST"
        body = b"" if document is None else json.dumps(document).encode()
        with self._connected() as connection:
            answer = connection.request(method, self._target(path, query), self.headers, body)
            return Answer(answer.status, _body(answer), answer.header("Raftsim") == "1", answer.header("Location"))

    def read(self, path: str, **query: str) -> Any:
        """GET `path`; the decoded answer."""
        return self.page(path, **query)[0]

    def text(self, path: str, **query: str) -> str:
        """GET `path`; the body of the answer as text."""
        with self._connected() as connection:
            return self._successful(self._request(connection, "GET", path, query))

    def page(self, path: str, **query: str) -> tuple[Any, str]:
        """GET `path`; the decoded answer, and the token of the next page, "" after the last one."""
        with self._connected() as connection:
            answer = self._request(connection, "GET", path, query)
            return self._decoded(answer), answer.header("X-Nomad-Nexttoken")

    def stream(self, path: str, **query: str) -> Iterator[str]:
        """GET `path`; the answer as it comes, in pieces of ASCII, until it ends. Each piece has the whole time."""
        with self._connected() as connection:
            for piece in self._begun(connection, path, query).pieces():
                yield piece.decode("ascii", "replace")
                connection.limit.restart()

    def download(self, path: str, **query: str) -> Iterator[bytes]:
        """GET `path`; the answer in pieces as it comes. Raises ApiError at its end if the Digest does not match."""
        with self._connected(TRANSFER_TIMEOUT_S) as connection:
            answer = self._begun(connection, path, query)
            digest, expected = _digest(answer.header("Digest"))
            part = 0
            for piece in answer.pieces():
                digest.update(piece)
                yield piece
                part += len(piece)
                if part >= TRANSFER_PART_BYTES:
                    part = 0
                    connection.limit.restart()
            if digest.digest() != expected:
                raise ApiError("mismatch checksum")

    def _begun(self, connection: HttpConnection, path: str, query: Mapping[str, str]) -> HttpResponse:
        answer = self._request(connection, "GET", path, query)
        if answer.status != HTTPStatus.OK:
            raise _unexpected(answer.status, _body(answer))
        return answer

    def write(self, method: str, path: str, document: object = None, **query: str | list[str]) -> Any:
        """Send a change; the decoded answer, None when it is empty. Raises Failure for a server that is not raftsim."""
        with self._connected() as connection:
            self._require_raftsim(connection)
            return self._decoded(self._request(connection, method, path, query, document))

    def upload(self, method: str, path: str, file: BinaryIO) -> None:
        """Send a change with a file as its body. Raises Failure as `write` does."""
        with self._connected(TRANSFER_TIMEOUT_S) as connection:
            self._require_raftsim(connection)
            self._decoded(connection.request(method, self._target(path, {}), self.headers, file))

    def raw(
        self,
        method: str,
        target: str,
        headers: Mapping[str, str],
        body: bytes,
        *,
        reads: bool,
        on_head: Callable[[HttpResponse], None],
    ) -> Iterator[bytes]:
        """Send a request as it is; the body of the response, of any status, in pieces as it comes.

        `reads`: the request changes nothing. `on_head` is called before the body is read. Each piece has the whole
        time, because the response may be an endless stream.
        """
        with self._connected() as connection:
            if not reads:
                self._require_raftsim(connection)
            answer = connection.request(method, self._base + target, {**self.headers, **headers}, body)
            on_head(answer)
            for piece in answer.pieces():
                yield piece
                connection.limit.restart()

    @contextmanager
    def _connected(self, timeout_s: float = 0.0) -> Iterator[HttpConnection]:
        timeout_s = timeout_s or self.timeout_s
        connection = HttpConnection(self._connector.connect, self._host, TimeLimit(timeout_s), self._proxy_headers)
        try:
            yield connection
        except TimeoutError as error:
            raise ApiError(f"no answer from {self.address} within {timeout_s:g} s") from error
        except OSError as error:
            reason, hint = self._connector.explain(error)
            hint = _NOT_RUNNING if isinstance(error, ConnectionRefusedError) else hint
            raise ApiError(f"cannot reach {self.address}: {reason}", hint=hint) from error
        except ValueError as error:  # control characters, or a host name without an encoding
            raise ApiError(f"the request cannot be sent: {error}") from error
        except IncompleteRead as error:
            raise ApiError(f"the connection to {self.address} was lost") from error
        except HttpError as error:
            raise ApiError(f"{self.address} does not speak HTTP: {error!r}") from error
        finally:
            connection.close()

    def _require_raftsim(self, connection: HttpConnection) -> None:
        """Check over the connection that the change will take, so that both reach the same server."""
        if self._allow_real_nomad:
            return
        answer = connection.request("GET", self._base + _PROBE, {})
        _body(answer)
        if answer.header("Raftsim") != "1":
            raise Failure(
                f"Refusing: {self.address} is not a raftsim server. Use the nomad CLI, or pass -allow-real-nomad."
            )

    def _successful(self, answer: HttpResponse) -> str:
        """The body of an answer that is no error."""
        text = _body(answer)
        if answer.status // 100 != HTTPStatus.OK // 100:
            raise _unexpected(answer.status, text)
        return text

    def _decoded(self, answer: HttpResponse) -> Any:
        text = self._successful(answer)
        try:
            return json.loads(text) if text else None
        except (ValueError, RecursionError) as error:
            raise ApiError(f"{self.address} answered with invalid JSON: {error}") from error

    def _request(
        self,
        connection: HttpConnection,
        method: str,
        path: str,
        query: Mapping[str, str | list[str]],
        document: object = None,
    ) -> HttpResponse:
        body = b"" if document is None else json.dumps(document, ensure_ascii=False).encode()
        answer = connection.request(method, self._target(path, query), self.headers, body)
        location = answer.header("Location")
        if answer.status == HTTPStatus.TEMPORARY_REDIRECT and location.startswith("/"):  # a path such as a//b is a/b
            _body(answer)
            answer = connection.request(method, self._origin + location, self.headers, body)
        return answer

    def _target(self, path: str, query: Mapping[str, str | list[str]]) -> str:
        given = {name: value for name, value in {**self.common, **query}.items() if value}
        return self._base + quote(path) + (f"?{urlencode(given, doseq=True)}" if given else "")


def _digest(header: str) -> tuple[hashlib._Hash, bytes]:
    """The hash function and the expected hash of a Digest header. Raises ApiError."""
    import base64
    import hashlib

    name, _, text = header.partition("=")
    if not text:
        raise ApiError("invalid digest format")
    new = {"sha-256": hashlib.sha256, "sha-512": hashlib.sha512}.get(name)
    if new is None:
        raise ApiError("unsupported checksum format")
    try:
        return new(), base64.b64decode(text, validate=True)
    except ValueError as error:
        raise ApiError(f"invalid digest: {error}") from error


def record(answer: Any) -> dict[str, Any]:
    """`answer` as an object. Raises ApiError when it is something else."""
    if not isinstance(answer, dict):
        raise ApiError("the answer is not what Nomad's API says")
    return answer


def records(answer: Any) -> list[dict[str, Any]]:
    """`answer` as a list of objects; null is the empty one. Raises ApiError when it is something else."""
    if not isinstance(answer, list | None):
        raise ApiError("the answer is not what Nomad's API says")
    return [record(entry) for entry in answer or []]


@contextmanager
def reported(prefix: str) -> Iterator[None]:
    """Turn an ApiError into the failure of the command: `<prefix>: <error>`."""
    try:
        yield
    except ApiError as error:
        raise Failure(f"{prefix}: {error}", error.hint) from error


def is_header_value(text: str) -> bool:
    """Whether HTTP can send `text` in a header. Python's own error would show it, and it may be a secret."""
    return all(char == "\t" or (char.isprintable() and char <= "\xff") or char == "\xa0" for char in text)


def _authorization(login: str) -> dict[str, str]:
    """The header of basic authentication for `user:password`, or `user`."""
    if not login:
        return {}
    import base64

    login = login if ":" in login else f"{login}:"
    return {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"}


def _body(answer: HttpResponse) -> str:
    body = bytearray()
    for piece in answer.pieces():
        body += piece
        if len(body) > MAX_ANSWER_BYTES:
            raise ApiError(f"the answer is larger than {MAX_ANSWER_BYTES} bytes")
    return body.decode("utf-8", "replace")


def _unexpected(status: int, text: str) -> ApiError:
    trimmed = text.strip()
    reason = _ONE_ERROR.sub("", trimmed)
    message = f"Unexpected response code: {status}" + (f" ({reason})" if reason else "")
    hint = next((hint for end, hint in _HINTS.items() if trimmed.endswith(end)), "")
    return ApiError(message, status=status, body=trimmed, hint=hint)
