"""The HTTP client that CLI commands use.

The client reads Nomad's environment variables (NOMAD_ADDR, NOMAD_REGION, NOMAD_NAMESPACE, NOMAD_TOKEN, NOMAD_CACERT,
and so on), which may point at a production cluster. To be safe, it only sends writes to servers that identify
themselves as raftsim.
"""

import base64
import copy
import hashlib
import json
import os
import re
import shlex
import ssl
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from http import HTTPStatus
from http.client import HTTPException, HTTPResponse, IncompleteRead, InvalidURL
from typing import Any, BinaryIO, NamedTuple
from urllib.parse import quote, unquote, urlencode

from raftsim.api_client.basic_auth import auth_header, split_login
from raftsim.api_client.connection import Connection, body_chunks
from raftsim.api_client.deadline import Deadline
from raftsim.api_client.errors import ApiError as ApiError  # noqa: PLC0414 - it's part of the client's interface
from raftsim.api_client.errors import Unreachable as Unreachable  # noqa: PLC0414
from raftsim.api_client.server_address import parse_address, without_page
from raftsim.api_client.tls_options import TlsOptions, explain_tls_error
from raftsim.base.errors import Failure, NoServer
from raftsim.base.input.nesting import load_json

TIMEOUT_S = 30.0  # a healthy server responds sooner than this (within 5 s, even with no leader)
# Applies to each part of a snapshot transfer. Servers write the snapshot to disk before they respond.
TRANSFER_TIMEOUT_S = 600.0
TRANSFER_PART_BYTES = 64 << 10
MAX_ANSWER_BYTES = 64 << 20
_PROBE = "/v1/raftsim/status"
_LEADER = "/v1/status/leader"
TOKEN = "X-Nomad-Token"
UNEXPECTED_RESPONSE = "the response doesn't match Nomad's API"

_NOT_RUNNING = (
    "is the server running? Run 'raftsim demo' to start a cluster."
    ' To use another server in that cluster, pass -address or run: eval "$(raftsim cluster env)"'
)
_NO_LEADER = (
    "this request requires a leader, and this server doesn't have one. To find the cause and the repair, run:"
    "\n    raftsim why -address={address}"
)
# Matches the header of an error list that has only one error. The header is stripped so that the reason appears on the
# first line.
_ONE_ERROR = re.compile(r"1 error occurred:\n\t\* ")
_HINTS = {  # keyed by the error text from Nomad or Go's HTTP server
    "No cluster leader": _NO_LEADER,
    "Client sent an HTTP request to an HTTPS server.": (
        "the server uses TLS, so its address must start with https://. For details, run:\n    raftsim guide turn-on-tls"
    ),
}


class Response(NamedTuple):
    """An HTTP response with any status code.

    `raftsim` is true if the server identifies itself as raftsim. `location` is the target of a redirect.
    """

    status: int
    text: str
    raftsim: bool
    location: str

    def document(self) -> Any:
        """Return the body decoded as JSON, or None if it isn't valid JSON."""
        try:
            return load_json(self.text)
        except ValueError:
            return None


class Client:
    """Sends requests to a single server.

    Methods raise ApiError. The constructor raises Failure if the address or token is malformed. Credentials are
    stripped from `address`, so it's safe to include in messages.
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
        address, self.login = split_login(address if "://" in address else f"http://{address}")
        self.address = without_page(address)
        self.namespace = namespace
        self.tls = tls
        self.timeout_s = TIMEOUT_S
        self._server = parse_address(self.address, tls)
        self._base = self._server.origin + self._server.path
        self.common = {"region": region, "namespace": namespace}  # sent with every request, unless empty
        if not is_header_value(token):
            raise Failure(
                "Error initializing client: the token contains a character that isn't allowed in an HTTP header"
            )
        login = unquote(self.login) or os.environ.get("NOMAD_HTTP_AUTH", "").strip("\r\n")
        self.headers = {**auth_header(login), **({TOKEN: token} if token else {})}
        self._allow_real_nomad = allow_real_nomad

    def without_nomad(self, headers: Mapping[str, str]) -> Client:
        """Return a copy of this client that sends `headers` instead of the Nomad token, credentials, and region."""
        client = copy.copy(self)
        client.headers = {**auth_header(unquote(self.login)), **headers}
        client.common = {}
        return client

    def within(self, timeout_s: float) -> Client:
        """Return a copy of this client whose timeout is at most `timeout_s`."""
        client = copy.copy(self)
        client.timeout_s = min(self.timeout_s, timeout_s)
        return client

    def at(self, address: str) -> Client:
        """Return a client for another server in the same cluster, with the same headers.

        Raises Failure if the address is invalid.
        """
        client = Client(address, tls=self.tls)
        client.headers = self.headers
        client.common = self.common
        return client

    def request(self, path: str, document: object = None, **query: str) -> Response:
        """GET `path`, or POST `document` to a read-only endpoint, and return the response regardless of its status."""
        method = "GET" if document is None else "POST"
        body = b"" if document is None else json.dumps(document).encode()
        with self._connected() as connection:
            response = connection.request(method, self._target(path, query), self.headers, body)
            self._check_path(response)
            return Response(
                response.status,
                _body(response),
                response.getheader("Raftsim") == "1",
                response.getheader("Location", ""),
            )

    def read(self, path: str, **query: str) -> Any:
        """GET `path` and return the decoded JSON body."""
        return self.page(path, **query)[0]

    def text(self, path: str, **query: str) -> str:
        """GET `path` and return the body as text."""
        with self._connected() as connection:
            return self._successful(self._request(connection, "GET", path, query))

    def page(self, path: str, **query: str) -> tuple[Any, str]:
        """GET `path` and return the decoded JSON body and the next page's token, which is "" on the last page."""
        with self._connected() as connection:
            response = self._request(connection, "GET", path, query)
            return self._decoded(response), response.getheader("X-Nomad-Nexttoken", "")

    def stream(self, path: str, **query: str) -> Iterator[str]:
        """GET `path` and yield the body as ASCII chunks as they arrive. The timeout restarts after each chunk."""
        with self._connected() as connection:
            for chunk in body_chunks(self._start_get(connection, path, query)):
                yield chunk.decode("ascii", "replace")
                connection.deadline.restart()

    def download(self, path: str, **query: str) -> Iterator[bytes]:
        """GET `path` and yield the body in chunks as they arrive.

        Raises ApiError after the last chunk if the body doesn't match the Digest header.
        """
        with self._connected(TRANSFER_TIMEOUT_S) as connection:
            response = self._start_get(connection, path, query)
            digest, expected = _digest(response.getheader("Digest", ""))
            part_bytes = 0
            for chunk in body_chunks(response):
                digest.update(chunk)
                yield chunk
                part_bytes += len(chunk)
                if part_bytes >= TRANSFER_PART_BYTES:
                    part_bytes = 0
                    connection.deadline.restart()
            if digest.digest() != expected:
                raise ApiError("mismatch checksum")

    def _start_get(self, connection: Connection, path: str, query: Mapping[str, str]) -> HTTPResponse:
        response = self._request(connection, "GET", path, query)
        if response.status != HTTPStatus.OK:
            raise _unexpected(response.status, _body(response), self.address)
        return response

    def write(self, method: str, path: str, document: object = None, **query: str | list[str]) -> Any:
        """Send a write request and return the decoded JSON body, or None if the body is empty.

        Raises Failure if the server isn't raftsim.
        """
        with self._connected() as connection:
            self._require_raftsim(connection)
            return self._decoded(self._request(connection, method, path, query, document))

    def upload(self, method: str, path: str, file: BinaryIO, **query: str) -> None:
        """Send a write request with `file` as the body. Raises Failure if the server isn't raftsim."""
        with self._connected(TRANSFER_TIMEOUT_S) as connection:
            self._require_raftsim(connection)
            self._decoded(connection.request(method, self._target(path, query), self.headers, file))

    def raw(
        self,
        method: str,
        target: str,
        headers: Mapping[str, str],
        body: bytes,
        *,
        reads: bool,
        on_head: Callable[[HTTPResponse], None],
    ) -> Iterator[bytes]:
        """Send a request unmodified, and yield the response body in chunks regardless of the status code.

        Set `reads` if the request is read-only. `on_head` is called before the body is read. The timeout restarts after
        each chunk, because the response may be an endless stream.
        """
        with self._connected() as connection:
            if not reads:
                self._require_raftsim(connection)
            response = connection.request(method, self._base + target, {**self.headers, **headers}, body)
            on_head(response)
            for chunk in body_chunks(response):
                yield chunk
                connection.deadline.restart()

    @contextmanager
    def _connected(self, timeout_s: float = 0.0) -> Iterator[Connection]:
        timeout_s = timeout_s or self.timeout_s
        try:
            with closing(Connection(self._server, Deadline(timeout_s))) as connection:
                yield connection
        except TimeoutError as error:
            message = f"no response from {self.address} within {timeout_s:g} s"
            raise Unreachable(message, self.address, timed_out=True) from error
        except ssl.SSLError as error:  # A server responded, so it isn't unreachable.
            reason, hint = explain_tls_error(error)
            raise ApiError(f"can't reach {self.address}: {reason}", hint=hint) from error
        except OSError as error:
            message = f"can't reach {self.address}: {error.strerror or error}"
            hint = _NOT_RUNNING if isinstance(error, ConnectionRefusedError) else ""
            raise Unreachable(message, self.address, hint=hint) from error
        except (ValueError, InvalidURL) as error:  # control characters, or a hostname that can't be encoded
            raise ApiError(f"can't send the request: {error}") from error
        except IncompleteRead as error:
            raise ApiError(f"lost the connection to {self.address}") from error
        except HTTPException as error:
            raise ApiError(f"{self.address} sent an invalid HTTP response: {error!r}") from error

    def _require_raftsim(self, connection: Connection) -> None:
        """Raise Failure unless the server is raftsim.

        The probe uses the same connection as the write, so both reach the same server.
        """
        if self._allow_real_nomad:
            return
        response = connection.request("GET", self._base + _PROBE, {})
        _body(response)
        if response.getheader("Raftsim") != "1":
            raise Failure(
                f"Refusing: {self.address} is not a raftsim server. Use the nomad CLI, or pass -allow-real-nomad."
            )

    def _successful(self, response: HTTPResponse) -> str:
        """Return the response body. Raises ApiError unless the status is 2xx."""
        text = _body(response)
        if response.status // 100 != HTTPStatus.OK // 100:
            raise _unexpected(response.status, text, self.address)
        return text

    def _decoded(self, response: HTTPResponse) -> Any:
        text = self._successful(response)
        try:
            return load_json(text) if text else None
        except ValueError as error:
            raise ApiError(f"{self.address} returned invalid JSON: {error}") from error

    def _request(
        self,
        connection: Connection,
        method: str,
        path: str,
        query: Mapping[str, str | list[str]],
        document: object = None,
    ) -> HTTPResponse:
        body = b"" if document is None else json.dumps(document, ensure_ascii=False).encode()
        response = connection.request(method, self._target(path, query), self.headers, body)
        location = response.getheader("Location", "")
        # The server redirects to normalize a path, such as a//b to a/b.
        if response.status == HTTPStatus.TEMPORARY_REDIRECT and location.startswith("/"):
            _body(response)
            response = connection.request(method, self._server.origin + location, self.headers, body)
        self._check_path(response)
        return response

    def _check_path(self, response: HTTPResponse) -> None:
        """Raise Failure if the address's path caused a 404, which would otherwise look like a missing object."""
        if response.status != HTTPStatus.NOT_FOUND or not self._server.path:
            return
        if not self._has_api(self._base) and self._has_api(self._server.origin):
            raise Failure(
                f"Error initializing client: {self.address} has no API under the path {self._server.path}",
                "remove the path from -address or NOMAD_ADDR",
            )

    def _has_api(self, base: str) -> bool:
        with self._connected() as connection:
            return connection.request("GET", base + _LEADER, self.headers).status != HTTPStatus.NOT_FOUND

    def _target(self, path: str, query: Mapping[str, str | list[str]]) -> str:
        params = {name: value for name, value in {**self.common, **query}.items() if value}
        return self._base + quote(path) + (f"?{urlencode(params, doseq=True)}" if params else "")


def _digest(header: str) -> tuple[hashlib._Hash, bytes]:
    """Parse a Digest header into a new hash object and the expected digest. Raises ApiError."""
    name, _, text = header.partition("=")
    if not text:
        raise ApiError("invalid digest format")
    new_hash = {"sha-256": hashlib.sha256, "sha-512": hashlib.sha512}.get(name)
    if new_hash is None:
        raise ApiError("unsupported checksum format")
    try:
        return new_hash(), base64.b64decode(text, validate=True)
    except ValueError as error:
        raise ApiError(f"invalid digest: {error}") from error


def record(document: Any) -> dict[str, Any]:
    """Return `document` if it's a JSON object. Otherwise, raise ApiError."""
    if not isinstance(document, dict):
        raise ApiError(UNEXPECTED_RESPONSE)
    return document


def records(document: Any) -> list[dict[str, Any]]:
    """Return `document` if it's a list of JSON objects, treating null as an empty list. Otherwise, raise ApiError."""
    if not isinstance(document, list | None):
        raise ApiError(UNEXPECTED_RESPONSE)
    return [record(entry) for entry in document or []]


@contextmanager
def reported(prefix: str) -> Iterator[None]:
    """Convert an ApiError into a Failure with the message `<prefix>: <error>`."""
    try:
        yield
    except Unreachable as error:
        raise NoServer(f"{prefix}: {error}", error.address, timed_out=error.timed_out) from error
    except ApiError as error:
        raise Failure(f"{prefix}: {error}", error.hint) from error


def is_header_value(text: str) -> bool:
    """Return whether `text` is a valid HTTP header value.

    Check this before sending a secret, because Python's own error message would include the value.
    """
    return all(char == "\t" or (char.isprintable() and char <= "\xff") or char == "\xa0" for char in text)


def _body(response: HTTPResponse) -> str:
    body = bytearray()
    for chunk in body_chunks(response):
        body += chunk
        if len(body) > MAX_ANSWER_BYTES:
            raise ApiError(f"the response is larger than {MAX_ANSWER_BYTES} bytes")
    return body.decode("utf-8", "replace")


def _unexpected(status: int, text: str, address: str) -> ApiError:
    trimmed = text.strip()
    reason = _ONE_ERROR.sub("", trimmed)
    message = f"Unexpected response code: {status}" + (f" ({reason})" if reason else "")
    hint = next((hint for suffix, hint in _HINTS.items() if trimmed.endswith(suffix)), "")
    return ApiError(message, status=status, body=trimmed, hint=hint.format(address=shlex.quote(address)))
