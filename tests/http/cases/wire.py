"""Sends one request on a new connection, and returns the response with its exact headers.

A JSON response with a key that openapi.json does not describe is a SchemaError.
"""

import gzip
import json
import time
import zlib
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPResponse
from socket import create_connection
from typing import Any

from tests.http.cases.described import undescribed
from tests.http.cases.match import Mismatch

PATIENCE_S = 45.0
UNASKED_S = 2.0


class SchemaError(AssertionError):
    """The response violates openapi.json. Unlike a Mismatch, this is wrong in every state, so nothing retries it."""


@dataclass
class Answer:
    """`body` is decompressed. Header names are in lower case; repeated headers are joined by commas."""

    status: int
    headers: dict[str, str]
    body: bytes
    took_s: float

    def value(self) -> Any:
        try:
            return json.loads(self.body)
        except ValueError:
            raise Mismatch(f"no JSON: {self.body[:300]!r}") from None


def ask(
    address: str, method: str, target: str, headers: dict[str, str], body: bytes | None, *, read_s: float | None = None
) -> Answer:
    """Send a request. If the response is an endless stream, read it for `read_s` seconds."""
    began = time.monotonic()
    connection = HTTPConnection(address, timeout=PATIENCE_S)
    try:
        connection.putrequest(method, target, skip_accept_encoding=True)
        if body is not None:
            connection.putheader("Content-Length", str(len(body)))
        for name, value in headers.items():
            connection.putheader(name, value)
        connection.endheaders(body)
        response = connection.getresponse()
        found = _headers(response)
        endless = read_s is not None and response.status == 200
        raw = _read_for(connection, response, read_s or 0.0) if endless else response.read()
        answer = Answer(response.status, found, _decoded(raw, found), time.monotonic() - began)
        if not endless and found.get("content-type") == "application/json":
            _check_schema(method, target, answer)
        return answer
    finally:
        connection.close()


def _check_schema(method: str, target: str, answer: Answer) -> None:
    try:
        value = answer.value()
    except Mismatch as error:
        raise SchemaError(f"{method} {target}: {error}") from None
    if keys := undescribed(method, target, answer.status, value):
        raise SchemaError(f"{method} {target}: openapi.json doesn't describe {keys}")


def unasked(address: str) -> Answer:
    """The response of a server to a connection without a request."""
    began = time.monotonic()
    host, _, port = address.rpartition(":")
    with create_connection((host, int(port)), timeout=UNASKED_S) as connection:
        response = HTTPResponse(connection)
        response.begin()
        return Answer(response.status, _headers(response), response.read(), time.monotonic() - began)


def _headers(response: HTTPResponse) -> dict[str, str]:
    found: dict[str, str] = {}
    for name, value in response.getheaders():
        key = name.lower()
        found[key] = f"{found[key]}, {value}" if key in found else value
    return found


def _read_for(connection: HTTPConnection, response: HTTPResponse, seconds: float) -> bytes:
    """All bytes that arrive within that time, or until the end of the response."""
    deadline, read = time.monotonic() + seconds, b""
    while (left := deadline - time.monotonic()) > 0:
        if connection.sock is not None:  # otherwise the response owns the socket
            connection.sock.settimeout(left)
        else:
            response.fp.raw._sock.settimeout(left)  # type: ignore[attr-defined]
        try:
            piece = response.read1(1 << 16)
        except TimeoutError:
            break
        if not piece:
            break
        read += piece
    return read


def _decoded(raw: bytes, headers: dict[str, str]) -> bytes:
    match headers.get("content-encoding"):
        case "gzip":
            return gzip.decompress(raw) if raw else raw
        case "deflate":
            return zlib.decompress(raw, -zlib.MAX_WBITS) if raw else raw
    return raw
