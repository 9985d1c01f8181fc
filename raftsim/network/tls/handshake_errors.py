"""Translates OpenSSL's handshake errors into readable messages."""

from __future__ import annotations

import ssl
from typing import Final

NO_TLS: Final = "it does not speak TLS"
TLS_REQUIRED: Final = f"{NO_TLS}, which is required here"
_REASONS: Final = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it showed no certificate, and one is required",
    "TLSV13_ALERT_CERTIFICATE_REQUIRED": "it requires a certificate, and none was shown",
    "WRONG_VERSION_NUMBER": NO_TLS,
    "PACKET_LENGTH_TOO_LONG": NO_TLS,
    "RECORD_LAYER_FAILURE": NO_TLS,
    "HTTP_REQUEST": NO_TLS,
    "UNSUPPORTED_PROTOCOL": "no version of TLS is common to both sides",
    "TLSV1_ALERT_PROTOCOL_VERSION": "no version of TLS is common to both sides",
    "NO_SHARED_CIPHER": "no cipher suite is common to both sides",
    "UNEXPECTED_EOF_WHILE_READING": "it ended the connection in the TLS handshake",
}
_ALERTS: Final = ("TLSV13_ALERT_", "TLSV1_ALERT_", "SSLV3_ALERT_")


def describe_error(error: ssl.SSLError) -> str:
    """Return a message that explains why a handshake or connection failed."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is no good: {error.verify_message.rstrip('.')}"
    reason = error.reason or ""
    if reason in _REASONS:
        return _REASONS[reason]
    for prefix in _ALERTS:
        if reason.startswith(prefix):
            return f"it refuses the certificate or the handshake of this side: {_words(reason.removeprefix(prefix))}"
    return f"TLS failed: {_words(reason) or error}"


def may_concern_certificate(error: ssl.SSLError) -> bool:
    """Return whether a missing or rejected client certificate may have caused the error."""
    reason = error.reason or ""
    is_unexplained_alert = reason.startswith(_ALERTS) and reason not in _REASONS
    return "CERTIFICATE" in reason or is_unexplained_alert


def _words(reason: str) -> str:
    return reason.lower().replace("_", " ")
