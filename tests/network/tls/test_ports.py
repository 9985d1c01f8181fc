"""Tests for verifying peer names and reloading a server's TLS settings."""

import ssl
from dataclasses import replace

import pytest

from raftsim.network.tls import TlsError
from raftsim.network.tls.ports import TlsPorts
from tests.network.tls.pki import Pki


@pytest.mark.parametrize(
    ("kind", "name", "common_name", "reason"),
    [
        ("DNS", "SERVER.global.nomad", "Server.Global.Nomad", ""),
        ("DNS", "server.global.nomad", "n1.example", ""),
        ("DNS", "server.global.nomad", "server.eu.nomad", "another region"),
        ("DNS", "server.global.nomad", "server.us.nomad", "another region"),
        ("DNS", "cli.global.nomad", "server.global.nomad", "valid for cli.global.nomad"),
        ("URI", "server.global.nomad", "server.global.nomad", "no DNS names"),
    ],
)
def test_peer_name_verification(pki: Pki, kind: str, name: str, common_name: str, reason: str) -> None:
    subject = [[("businessCategory", "IT")], [("countryName", "FI")], [("commonName", common_name)]]
    certificate_error = TlsPorts(pki.settings(), "global").certificate_error(
        {"subjectAltName": [(kind, name)], "subject": subject}
    )
    assert reason in certificate_error
    assert bool(certificate_error) is bool(reason)


@pytest.mark.parametrize("http", [False, True])
def test_reload_cannot_enable_tls(pki: Pki, http: bool) -> None:
    ports = TlsPorts(replace(pki.settings(), http=http, rpc=not http), "global")
    with pytest.raises(TlsError, match="can't be changed"):
        ports.reload(pki.settings())


@pytest.mark.parametrize("verify", [False, True])
def test_reload_changes_hostname_verification(pki: Pki, verify: bool) -> None:
    ports = TlsPorts(pki.settings(verify_server_hostname=not verify), "global")
    ports.reload(pki.settings(verify_server_hostname=verify))
    assert bool(ports.certificate_error({})) is verify
    assert (ports.client().check_hostname, ports.client().verify_mode) == (verify, ssl.CERT_REQUIRED)
