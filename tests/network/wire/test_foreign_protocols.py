"""Tests for detecting HTTP and TLS traffic on the RPC port."""

import pytest

from raftsim.network.wire.foreign_protocols import ForeignProtocol, foreign_protocol
from raftsim.network.wire.frames import FrameDecoder


def error_for(data: bytes) -> ForeignProtocol:
    with pytest.raises(ForeignProtocol) as caught:
        FrameDecoder().feed(data)
    return caught.value


@pytest.mark.parametrize(
    "method", ["GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "PATCH", "CONNECT", "TRACE", "PRI"]
)
def test_http_request_gets_a_response_with_the_api_url(method: str) -> None:
    error = error_for(f"{method} / HTTP/1.1\r\n".encode())
    head, _, body = error.response("http://a:1").decode().partition("\r\n\r\n")
    assert head.startswith("HTTP/1.1 400 ")
    assert f"Content-Length: {len(body)}" in head.splitlines()
    assert body.endswith("the API is at http://a:1\n")
    assert b"the API is at" not in error.response("")


@pytest.mark.parametrize(("data", "reason"), [(b"HTTP/1.1 400", "HTTP port"), (b"\x16\x03\x01\x02", "TLS handshake")])
def test_other_protocols_get_no_response(data: bytes, reason: str) -> None:
    error = error_for(data)
    assert error.response("http://a:1") == b""
    assert reason in error.at_rpc_port("http://a:1")


@pytest.mark.parametrize("head", [b"GETS", b"\x16\x04\0\0", b"\0\0\0\x10"])
def test_unknown_prefix_is_not_recognized(head: bytes) -> None:
    assert foreign_protocol(head) is None
