"""Translates OpenSSL's handshake errors into readable messages."""

import ssl
from typing import Final

NO_TLS: Final = "the remote side isn't using TLS"
TLS_REQUIRED: Final = "TLS is required, but the remote side isn't using it"
CLOSED_IN_HANDSHAKE: Final = "the remote side closed the connection during the TLS handshake"
_REASONS: Final = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "a certificate is required, but the remote side didn't present one",
    "TLSV13_ALERT_CERTIFICATE_REQUIRED": "the remote side requires a client certificate",
    "WRONG_VERSION_NUMBER": NO_TLS,
    "PACKET_LENGTH_TOO_LONG": NO_TLS,
    "RECORD_LAYER_FAILURE": NO_TLS,
    "HTTP_REQUEST": NO_TLS,
    "UNSUPPORTED_PROTOCOL": "the two sides have no TLS version in common",
    "TLSV1_ALERT_PROTOCOL_VERSION": "the two sides have no TLS version in common",
    "NO_SHARED_CIPHER": "the two sides have no cipher suite in common",
    "UNEXPECTED_EOF_WHILE_READING": CLOSED_IN_HANDSHAKE,
}
_ALERTS: Final = ("TLSV13_ALERT_", "TLSV1_ALERT_", "SSLV3_ALERT_")


def describe_error(error: ssl.SSLError) -> str:
    """Return a message that explains why a handshake or connection failed."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"certificate verification failed: {error.verify_message.rstrip('.')}"
    reason = error.reason or ""
    if reason in _REASONS:
        return _REASONS[reason]
    for prefix in _ALERTS:
        if reason.startswith(prefix):
            return f"the remote side rejected the certificate or handshake: {_humanize(reason.removeprefix(prefix))}"
    return f"TLS error: {_humanize(reason) or error}"


def may_concern_certificate(error: ssl.SSLError) -> bool:
    """Return whether a missing or rejected client certificate may have caused the error."""
    reason = error.reason or ""
    is_unexplained_alert = reason.startswith(_ALERTS) and reason not in _REASONS
    return "CERTIFICATE" in reason or is_unexplained_alert


def _humanize(reason: str) -> str:
    return reason.lower().replace("_", " ")
