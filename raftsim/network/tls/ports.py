"""Manages TLS for a server's ports: loads and reloads the contexts for new connections, and checks peer names."""

import asyncio
import re
import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from raftsim.network.tls import TlsError
from raftsim.network.tls.connections import CleartextHandler, TlsLayer
from raftsim.network.tls.contexts import accepting, client_context, dialing
from raftsim.network.tls.handshake_errors import describe_error
from raftsim.network.tls.settings import TlsSettings

ErrorCallback = Callable[[str, str], None]
_SERVER: Final = re.compile(r"server\.[^.]+\.nomad")


@dataclass(frozen=True, slots=True)
class _Contexts:
    """A server's TLS contexts. A context is None if its port doesn't use TLS."""

    https: ssl.SSLContext | None = None
    accepting: ssl.SSLContext | None = None
    dialing: ssl.SSLContext | None = None
    dialing_any_region: ssl.SSLContext | None = None  # like `dialing`, but for servers in any region
    forwarding: ssl.SSLContext | None = None  # for other regions' operator APIs, if either port uses TLS


class TlsPorts:
    """TLS for a server's ports. `http` and `rpc` say which ports use it.

    Raises TlsError if the settings or files are invalid.
    """

    def __init__(self, settings: TlsSettings, region: str) -> None:
        self.http = settings.http
        self.rpc = settings.rpc
        self._settings = settings
        self._name = f"server.{region}.nomad"
        self._contexts = _load(settings, self._name)

    def reload(self, settings: TlsSettings) -> None:
        """Reload the files for new connections. If they're invalid, raise TlsError and keep the old contexts."""
        if (settings.http, settings.rpc) != (self.http, self.rpc):
            raise TlsError("tls.http and tls.rpc can't be changed while the agent is running")
        self._contexts = _load(settings, self._name)
        self._settings = settings

    def accept_client(
        self, above: asyncio.Protocol, *, on_cleartext: CleartextHandler, on_error: ErrorCallback
    ) -> TlsLayer:
        """Return the TLS layer for an inbound connection to the HTTP port."""
        assert self._contexts.https is not None
        context = self._contexts.https
        timeout_s = self._settings.https_handshake_s
        return TlsLayer(above, context, handshake_s=timeout_s, on_cleartext=on_cleartext, on_error=on_error)

    def accept_peer(
        self, above: asyncio.Protocol, *, on_cleartext: CleartextHandler, on_error: ErrorCallback
    ) -> TlsLayer:
        """Return the TLS layer for an inbound connection to the RPC port."""
        assert self._contexts.accepting is not None
        return TlsLayer(above, self._contexts.accepting, on_cleartext=on_cleartext, on_error=on_error)

    def dial_peer(
        self, above: asyncio.Protocol, *, refusal: Callable[[str], bytes], any_region: bool = False
    ) -> TlsLayer:
        """Return the TLS layer for a connection to another server's RPC port.

        With `any_region`, the caller must check the name in the certificate once it knows the server's region.
        """
        context = self._contexts.dialing_any_region if any_region else self._contexts.dialing
        assert context is not None
        certificate_error = None if any_region else self.certificate_error
        return TlsLayer(above, context, server_name=self._name, certificate_error=certificate_error, refusal=refusal)

    def client(self) -> ssl.SSLContext:
        """Return the context for calling other servers' operator APIs.

        A server that doesn't use TLS itself only reads its files now, so this can raise TlsError.
        """
        return self._contexts.forwarding or _forwarding(self._settings)

    def certificate_error(self, certificate: Mapping[str, Any], region: str = "") -> str:
        """Return why `certificate` isn't valid for a server in `region` (by default, this region), or "" if it is."""
        name = f"server.{region}.nomad" if region else self._name
        return _name_mismatch(certificate, name) if self._settings.verify_server_hostname else ""


def _load(settings: TlsSettings, name: str) -> _Contexts:
    if settings.problem:
        raise TlsError(settings.problem)
    https = accepting(settings, demands_certificate=settings.verify_https_client) if settings.http else None
    if not settings.rpc:
        return _Contexts(https, forwarding=_forwarding(settings) if settings.http else None)
    accept_context = accepting(settings, demands_certificate=True)
    dial_context = dialing(settings)
    any_region_context = dialing(settings)
    any_region_context.check_hostname = False
    error = _test_handshake(accept_context, dial_context, name, named=settings.verify_server_hostname)
    if error:
        raise TlsError(f"{settings.cert_file}: other servers would reject this certificate: {error}")
    return _Contexts(https, accept_context, dial_context, any_region_context, _forwarding(settings))


def _forwarding(settings: TlsSettings) -> ssl.SSLContext:
    context = client_context(ca_file=settings.ca_file, cert_file=settings.cert_file, key_file=settings.key_file)
    context.check_hostname = settings.verify_server_hostname
    return context


def _test_handshake(accept_context: ssl.SSLContext, dial_context: ssl.SSLContext, name: str, *, named: bool) -> str:
    """Run an in-memory handshake with a peer that uses the same files. Return the error, or "" on success."""
    to_acceptor, to_dialer = ssl.MemoryBIO(), ssl.MemoryBIO()
    dialer = dial_context.wrap_bio(to_dialer, to_acceptor, server_hostname=name)
    acceptor = accept_context.wrap_bio(to_acceptor, to_dialer, server_side=True)
    waiting = [dialer, acceptor]
    while waiting:
        side = waiting.pop(0)
        try:
            side.do_handshake()
        except ssl.SSLWantReadError:
            waiting.append(side)
        except ssl.SSLError as error:
            return describe_error(error)
    return _name_mismatch(dialer.getpeercert() or {}, name) if named else ""


def _name_mismatch(certificate: Mapping[str, Any], name: str) -> str:
    """Return why `certificate` isn't valid for the server `name`, or "" if it is.

    `certificate` is a dict from `SSLObject.getpeercert`. Nomad's certificates for other regions also include the server
    name for the "global" region, so the common name is what identifies their actual region.
    """
    names = [value for kind, value in certificate.get("subjectAltName", ()) if kind == "DNS"]
    if name.lower() not in {value.lower() for value in names}:
        return f"the certificate is valid for {', '.join(names) or 'no DNS names'}, not {name}"
    attributes = (attribute for part in certificate.get("subject", ()) for attribute in part)
    common_name = next((value for kind, value in attributes if kind == "commonName"), "")
    if common_name.lower() != name.lower() and _SERVER.fullmatch(common_name.lower()):
        return f"the certificate is for {common_name}, a server in another region, not {name}"
    return ""
