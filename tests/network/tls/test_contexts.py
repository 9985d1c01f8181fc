"""Tests of invalid TLS settings and files, and of reloading certificates."""

import dataclasses
import json
import shutil
import signal
import ssl
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization as form

from raftsim.agent.free_ports import free_ports
from raftsim.client import ClientTls
from raftsim.network.tls import TlsError
from raftsim.network.tls.contexts import accepting, client_context, dialing
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.tls.settings import TlsSettings
from tests.agent.processes import Running, raftsim, running
from tests.network.tls.pki import Pki
from tests.polling import wait_until

STARTED = "==> raftsim agent started! Log data will stream in below:"


def error_of(settings: TlsSettings) -> str:
    with pytest.raises(TlsError) as caught:
        TlsPorts(settings, "global")
    return str(caught.value)


def test_required_files_for_each_port(pki: Pki) -> None:
    mine = TlsSettings(cert_file=pki.file("server"), key_file=pki.key("server"))
    assert error_of(TlsSettings(http=True)) == "tls.http requires tls.cert_file and tls.key_file"
    assert error_of(TlsSettings(rpc=True, ca_file="x")) == "tls.rpc requires tls.cert_file and tls.key_file"
    assert error_of(dataclasses.replace(mine, rpc=True)) == "tls.rpc requires tls.ca_file"
    assert error_of(dataclasses.replace(mine, http=True, verify_https_client=True)) == (
        "tls.verify_https_client requires tls.ca_file"
    )
    TlsPorts(dataclasses.replace(mine, http=True), "global")
    TlsPorts(TlsSettings(), "global")  # no port with TLS


def test_certificate_that_peers_would_reject_fails_on_load(pki: Pki) -> None:
    for kind, why in (
        ("expired", "certificate has expired"),
        ("foreign", "(unable to get local issuer|self-signed) certificate.*"),
        ("cli", "Hostname mismatch, certificate is not valid for 'server.global.nomad'"),
        ("eu", "the certificate is for server.eu.nomad, a server in another region"),
    ):
        with pytest.raises(TlsError, match=rf"{kind}.pem: .*{why}"):
            TlsPorts(pki.settings(kind), "global")
    TlsPorts(pki.settings("cli", verify_server_hostname=False), "global")


def test_invalid_files(pki: Pki, tmp_path: Path) -> None:
    good = pki.settings()
    missing, empty = str(tmp_path / "missing.pem"), str(tmp_path / "empty.pem")
    Path(empty).touch()
    replace = dataclasses.replace
    no_key = f"{pki.key('cli')}: the key doesn't match the certificate in {good.cert_file}"
    for settings, error in (
        (replace(good, ca_file=missing), f"open {missing}: no such file or directory"),
        (replace(good, cert_file=missing), f"open {missing}: no such file or directory"),
        (replace(good, key_file=str(tmp_path)), f"open {tmp_path}: is a directory"),
        (replace(good, ca_file=empty), f"Couldn't parse PEM in: {empty}"),
        (
            replace(good, cert_file=empty),
            f"{empty} and {good.key_file}: expected a certificate and its key in PEM format",
        ),
        (replace(good, key_file=pki.key("cli")), no_key),
    ):
        assert error_of(settings) == error


def test_encrypted_key_does_not_prompt_for_a_password(pki: Pki, tmp_path: Path) -> None:
    key = form.load_pem_private_key(Path(pki.key("server")).read_bytes(), None)
    path = tmp_path / "key.pem"
    path.write_bytes(
        key.private_bytes(form.Encoding.PEM, form.PrivateFormat.PKCS8, form.BestAvailableEncryption(b"secret"))
    )
    assert "is encrypted" in error_of(dataclasses.replace(pki.settings(), key_file=str(path)))


def test_failed_reload_keeps_the_old_contexts(pki: Pki) -> None:
    ports = TlsPorts(pki.settings(), "global")
    before = ports._contexts
    with pytest.raises(TlsError, match="can't be changed"):
        ports.reload(dataclasses.replace(pki.settings(), http=False))
    with pytest.raises(TlsError, match="certificate has expired"):
        ports.reload(pki.settings("expired"))
    assert ports._contexts is before
    ports.reload(pki.settings())
    assert ports._contexts is not before


class Reloaded:
    """An agent with TLS on all ports, and its files."""

    def __init__(self, pki: Pki, directory: Path) -> None:
        self.pki = pki
        self.directory = directory
        self.use("server")
        shutil.copy(pki.file("ca"), directory / "ca.pem")
        http, rpc = free_ports("127.0.0.1", 2)
        self.address = ("127.0.0.1", http)
        self.config = directory / "agent.json"
        self.document: dict[str, Any] = {
            "name": "n1",
            "data_dir": str(directory / "data"),
            "ports": {"http": http, "rpc": rpc},
            "server": {"enabled": True, "bootstrap_expect": 1},
            "tls": {
                "http": True,
                "rpc": True,
                "ca_file": str(directory / "ca.pem"),
                "cert_file": str(directory / "mine.pem"),
                "key_file": str(directory / "mine-key.pem"),
                "verify_server_hostname": True,
            },
        }
        self.config.write_text(json.dumps(self.document))

    def use(self, kind: str) -> None:
        shutil.copy(self.pki.file(kind), self.directory / "mine.pem")
        shutil.copy(self.pki.key(kind), self.directory / "mine-key.pem")

    def serial(self) -> int:
        """Return the serial number of the certificate that a new connection gets."""
        return x509.load_pem_x509_certificate(ssl.get_server_certificate(self.address).encode()).serial_number


def reload(agent: Running, times: int) -> None:
    agent.process.send_signal(signal.SIGHUP)
    wait_until(lambda: agent.lines.count("==> Reloading configuration...") == times)


@pytest.mark.live
def test_sighup_reloads_the_files(pki: Pki, tmp_path: Path) -> None:
    files = Reloaded(pki, tmp_path)
    with running("agent", f"-config={files.config}") as agent:
        agent.wait_for(STARTED)
        old = files.serial()
        context = client_context(ca_file=pki.file("ca"))
        kept = HTTPSConnection(*files.address, context=context)
        kept.request("GET", "/v1/regions")
        assert kept.getresponse().read() == b'["global"]'

        (tmp_path / "mine.pem").write_text("half a fi")
        reload(agent, 1)
        agent.wait_for("==> Error reloading TLS")
        agent.wait_for("mine-key.pem: expected a certificate and its key in PEM format")
        assert files.serial() == old

        files.use("foreign")
        reload(agent, 2)
        agent.wait_for("mine.pem: other servers would reject this certificate: certificate verification failed: ")
        assert files.serial() == old

        pki.issue("newer", directory=tmp_path)
        (tmp_path / "newer.pem").replace(tmp_path / "mine.pem")
        (tmp_path / "newer-key.pem").replace(tmp_path / "mine-key.pem")
        reload(agent, 3)
        agent.wait_for("reloaded TLS certificates")
        assert files.serial() != old
        kept.request("GET", "/v1/regions")  # an existing connection continues
        assert kept.getresponse().read() == b'["global"]'
        kept.close()

        files.document["tls"]["http"] = False
        files.config.write_text(json.dumps(files.document))
        reload(agent, 4)
        agent.wait_for("WARNING: tls.http changed")
        assert agent.process.poll() is None


@pytest.mark.live
def test_agent_does_not_start_with_invalid_files(pki: Pki, tmp_path: Path) -> None:
    files = Reloaded(pki, tmp_path)
    files.use("expired")
    result = raftsim("agent", f"-config={files.config}")
    assert result.returncode == 1
    (error,) = result.stderr.splitlines()
    assert f"{tmp_path}/mine.pem" in error
    assert "expired" in error


def test_client_ca_file_is_optional_but_must_exist() -> None:
    ClientTls()
    with pytest.raises(TlsError, match="no such file"):
        ClientTls(ca_file="/nowhere.pem")


def test_certificate_and_key_are_required_together() -> None:
    for cert_file, key_file in (("a.pem", ""), ("", "a-key.pem")):
        assert "tls.http requires" in error_of(TlsSettings(http=True, cert_file=cert_file, key_file=key_file))
        with pytest.raises(TlsError, match="Both client cert and client key"):
            client_context(cert_file=cert_file, key_file=key_file, verify=False)


def test_client_verification_does_not_need_a_ca_while_https_is_disabled() -> None:
    assert TlsSettings(verify_https_client=True).missing_file() is None


def test_compression_and_renegotiation_are_disabled(pki: Pki) -> None:
    for context in (accepting(pki.settings(), demands_certificate=True), dialing(pki.settings())):
        assert ssl.OP_NO_COMPRESSION in context.options
        assert ssl.OP_NO_RENEGOTIATION in context.options


def test_every_file_in_ca_directory_is_trusted(pki: Pki, tmp_path: Path) -> None:
    (tmp_path / "subdirectory").mkdir()
    with pytest.raises(TlsError, match="found 0"):
        client_context(ca_path=str(tmp_path))
    for count, kind in enumerate(("ca", "foreign-ca"), 1):
        shutil.copy(pki.file(kind), tmp_path)
        assert len(client_context(ca_path=str(tmp_path)).get_ca_certs()) == count
    with pytest.raises(TlsError, match=r"missing: no such file or directory$"):
        client_context(ca_path=str(tmp_path / "missing"))


def test_ca_directory_size_limit(tmp_path: Path) -> None:
    for number in range(1001):
        (tmp_path / f"{number}.pem").touch()
    with pytest.raises(TlsError, match="found 1001"):
        client_context(ca_path=str(tmp_path))
    (tmp_path / "0.pem").unlink()
    with pytest.raises(TlsError, match="CA Path: Couldn't parse PEM"):
        client_context(ca_path=str(tmp_path))
