"""Tests for translating OpenSSL's errors."""

import ssl
from typing import Any

import pytest

from raftsim.network.tls.handshake_errors import describe_error, may_concern_certificate


@pytest.mark.parametrize(
    ("reason", "description", "concerns_certificate"),
    [
        ("TLSV13_ALERT_CERTIFICATE_REQUIRED", "requires a client certificate", True),
        ("TLSV1_ALERT_UNKNOWN_CA", "handshake: unknown ca", True),
        ("SSLV3_ALERT_HANDSHAKE_FAILURE", "handshake: handshake failure", True),
        ("TLSV1_ALERT_PROTOCOL_VERSION", "no TLS version", False),
        ("WRONG_VERSION_NUMBER", "isn't using TLS", False),
        ("BAD_LENGTH", "TLS error: bad length", False),
        (None, "TLS error: original message", False),
    ],
)
def test_error_classification(reason: Any, description: str, concerns_certificate: bool) -> None:
    error = ssl.SSLError(1, "original message")
    error.reason = reason
    assert description in describe_error(error)
    assert may_concern_certificate(error) is concerns_certificate
