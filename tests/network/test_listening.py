"""The errors for a port that can't be opened, and for a plaintext connection to a TLS port."""

import errno
import os
import socket

import pytest

from raftsim.network.listening import cannot_listen, refuse_cleartext
from raftsim.network.wire.refusal import NO_CLEARTEXT


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (OSError(errno.EPERM, "error while binding"), os.strerror(errno.EPERM)),
        (socket.gaierror(-2, "unknown host"), "unknown host"),
        (OSError("no usable address"), "no usable address"),
    ],
)
def test_listen_error_reports_the_address_and_cause(error: OSError, reason: str) -> None:
    reported = cannot_listen(error, "peers", "host:4647")
    assert reported.errno == error.errno
    assert "host:4647" in str(reported)
    assert str(reported).endswith(reason)


def test_only_cleartext_http_requests_get_an_http_response() -> None:
    assert b"https://api" in refuse_cleartext("https://api", b"GET /")[0]
    for data in (b"HTTP/1.1 200", bytes(4)):
        assert refuse_cleartext("https://api", data)[0] == NO_CLEARTEXT
