"""`raftsim tls` writes the same files as Nomad's commands."""

import re
import ssl
import stat
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from raftsim.base.extras import install_hint
from raftsim.cli.main import main
from raftsim.network.tls.contexts import client_context


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


class TlsCommand:
    def __init__(self, capsys: pytest.CaptureFixture[str]) -> None:
        self._capsys = capsys

    def __call__(self, line: str) -> tuple[int, str, str]:
        code = main(["tls", *line.split()])
        captured = self._capsys.readouterr()
        return code, captured.out, captured.err


@pytest.fixture
def tls(capsys: pytest.CaptureFixture[str]) -> TlsCommand:
    return TlsCommand(capsys)


def lines(*texts: str) -> str:
    return "".join(f"{text}\n" for text in texts)


def rows(shown: tuple[int, str, str]) -> dict[str, str]:
    code, out, err = shown
    assert (code, err) == (0, "")
    return dict(re.split(r"  +", line, maxsplit=1) for line in out.splitlines())


def test_files_and_output_match_nomad(tls: TlsCommand, here: Path) -> None:
    assert tls("ca create") == (
        0,
        "==> CA certificate saved to: nomad-agent-ca.pem\n==> CA certificate key saved to: nomad-agent-ca-key.pem\n",
        "",
    )
    using = lines("==> Using CA file nomad-agent-ca.pem and CA key nomad-agent-ca-key.pem")
    code, out, err = tls("cert create -server")
    assert (code, out) == (
        0,
        using
        + lines(
            "==> Server Certificate saved to global-server-nomad.pem",
            "==> Server Certificate key saved to global-server-nomad-key.pem",
        ),
    )
    assert err.startswith("==> WARNING: ")
    assert tls("cert create -client -region=eu") == (
        0,
        using
        + lines(
            "==> Client Certificate saved to eu-client-nomad.pem",
            "==> Client Certificate key saved to eu-client-nomad-key.pem",
        ),
        "",
    )
    assert tls("cert create -cli") == (
        0,
        using
        + lines(
            "==> Cli Certificate saved to global-cli-nomad.pem",
            "==> CLI Certificate key saved to global-cli-nomad-key.pem",
        ),
        "",
    )
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in here.iterdir()}
    assert len(modes) == 8
    assert {mode for name, mode in modes.items() if "-key" in name} == {0o600}


def test_certificate_fields(tls: TlsCommand) -> None:
    tls("ca create -common-name=Ours -country=FI -organization=Us -days=10")
    ca = rows(tls("ca info nomad-agent-ca.pem"))
    assert list(ca) == ["Serial Number", "Issuer CN", "Common Name", "Expiry Date", "Permitted DNS Domains"]
    assert ca["Issuer CN"] == "Ours"
    assert ca["Common Name"] == "CN=Ours,O=Us,C=FI"
    assert ca["Permitted DNS Domains"] == "[]"
    assert ca["Serial Number"].isdecimal()
    end = datetime.strptime(ca["Expiry Date"], "%Y-%m-%d %H:%M:%S +0000 UTC").replace(tzinfo=UTC)
    assert timedelta(days=9, hours=23) < end - datetime.now(UTC) <= timedelta(days=10)

    tls("cert create -server -additional-dnsname=n1.example -additional-ipaddress=10.0.0.1 -additional-ipaddress=[::1]")
    server = rows(tls("cert info global-server-nomad.pem"))
    assert list(server)[4:] == ["DNS Names", "IP Addresses"]
    assert server["Common Name"] == "CN=server.global.nomad"
    assert server["DNS Names"] == "[n1.example server.global.nomad localhost]"
    assert server["IP Addresses"] == "[10.0.0.1 ::1 127.0.0.1]"
    tls("cert create -cli -region=eu")
    cli = rows(tls("cert info eu-cli-nomad.pem"))
    assert (cli["DNS Names"], cli["IP Addresses"]) == ("[cli.eu.nomad cli.global.nomad localhost]", "[]")
    assert cli["Issuer CN"] == "Ours"


def test_region_comes_from_the_environment(tls: TlsCommand, here: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NOMAD_REGION", "us")
    tls("ca create")
    tls("cert create -server")
    assert rows(tls("cert info us-server-nomad.pem"))["Common Name"] == "CN=server.us.nomad"
    tls("cert create -server -cluster-region=eu")
    assert (here / "eu-server-nomad.pem").exists()


def test_ca_with_name_constraints(tls: TlsCommand) -> None:
    assert tls("ca create -name-constraint -domain=example.com -additional-domain=example.org")[0] == 0
    ca = rows(tls("ca info example.com-agent-ca.pem"))
    assert ca["Permitted DNS Domains"] == "[example.com localhost nomad example.org]"
    assert tls("cert create -server -domain=example.com -additional-dnsname=a.example.org")[0] == 0
    names = rows(tls("cert info global-server-example.com.pem"))["DNS Names"]
    assert names == "[a.example.org server.global.example.com server.global.nomad localhost]"
    code, out, err = tls("cert create -client -domain=example.com -additional-dnsname=example.net")
    assert (code, out) == (1, "")
    assert "sign for example.net" in err


def test_certificates_pass_a_strict_tls_handshake(tls: TlsCommand) -> None:
    tls("ca create")
    tls("cert create -server")
    context = client_context(
        ca_file="nomad-agent-ca.pem", cert_file="global-server-nomad.pem", key_file="global-server-nomad-key.pem"
    )
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain("global-server-nomad.pem", "global-server-nomad-key.pem")
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    sides = [
        context.wrap_bio(back, there, server_hostname="server.global.nomad"),
        server.wrap_bio(there, back, server_side=True),
    ]
    while sides:
        side = sides.pop(0)
        try:
            side.do_handshake()
        except ssl.SSLWantReadError:
            sides.append(side)


def test_existing_files_are_not_overwritten(tls: TlsCommand, here: Path) -> None:
    tls("ca create")
    before = (here / "nomad-agent-ca.pem").read_bytes()
    assert tls("ca create") == (1, "", "CA certificate file 'nomad-agent-ca.pem' already exists\n")
    (here / "nomad-agent-ca.pem").unlink()
    assert tls("ca create") == (1, "", "CA key file 'nomad-agent-ca-key.pem' already exists\n")
    (here / "nomad-agent-ca.pem").write_bytes(before)
    tls("cert create -cli")
    assert tls("cert create -cli") == (1, "", "Certificate file 'global-cli-nomad.pem' already exists\n")
    (here / "global-cli-nomad.pem").unlink()
    assert tls("cert create -cli") == (1, "", "Key file 'global-cli-nomad-key.pem' already exists\n")


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("ca create -domain=x.com", "Please provide the -name-constraint flag to use a custom domain constraint"),
        ("ca create -name-constraint", "Please provide the -domain flag if you want to enable custom domain"),
        ("ca create -additional-domain=x", "Please provide the -name-constraint flag to use additional domains"),
        ("ca create -days=0", "the validity period must be 1 to 36500 days, got 0"),
        ("ca create -days=x", "Invalid value for -days"),
        ("ca create -country=Finland", "invalid certificate field: "),
        ("ca create -domain=../x -name-constraint", "invalid file name '../x-agent-ca.pem'"),
        ("ca info nix.pem", "Error reading CA file: nix.pem: No such file or directory"),
        ("ca info", "This command takes one argument: <CA file>"),
        ("cert create", "Please provide either -server, -client, or -cli"),
        ("cert create -server -cli", "Please provide either -server, -client, or -cli"),
        ("cert create -server", "Error reading CA: nomad-agent-ca.pem: No such file or directory"),
        ("cert create -server -ca=/dev/null", "Error reading CA key: nomad-agent-ca-key.pem: No such file"),
        ("cert create -server -region=../eu", "invalid file name '../eu-server-nomad.pem'"),
        ("cert create -server -ca=/dev/null -key=/dev/null", "no valid PEM certificate found"),
        ("cert info /dev/null", "Error reading certificate file: no valid PEM certificate found"),
    ],
)
def test_invalid_arguments(tls: TlsCommand, here: Path, line: str, error: str) -> None:
    code, out, err = tls(line)
    assert (code, out) == (1, "")
    assert err.startswith(error)
    assert "Traceback" not in err
    assert list(here.iterdir()) == []


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("cert create -server -additional-ipaddress=nix", "invalid certificate field: 'nix' does not appear"),
        ("cert create -server -additional-dnsname=é", "invalid certificate field: "),
        ("cert create -server -additional-dnsname=a,b", "invalid certificate field: invalid host 'a,b'"),
        ("cert create -server -additional-dnsname=http://a", "invalid certificate field: invalid host 'http://a'"),
        ("cert create -server -key=nomad-agent-ca.pem", "the CA key must be an unencrypted private key in PEM format"),
        ("cert create -server -ca=global-cli-nomad.pem", "the CA key doesn't match the CA certificate"),
        (
            "cert create -server -ca=global-cli-nomad.pem -key=global-cli-nomad-key.pem",
            "the CA certificate doesn't belong to a certificate authority",
        ),
    ],
)
def test_cert_create_rejects_invalid_names_and_ca_files(tls: TlsCommand, here: Path, line: str, error: str) -> None:
    tls("ca create")
    tls("cert create -cli")
    code, out, err = tls(line)
    assert (code, out) == (1, "")
    assert err.startswith(error)
    assert not (here / "global-server-nomad.pem").exists()


def test_missing_library_error_mentions_the_extra(tls: TlsCommand, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "raftsim.network.tls.certificates", None)
    monkeypatch.delattr("raftsim.network.tls.certificates", raising=False)
    code, out, err = tls("ca create")
    assert (code, out) == (1, "")
    assert install_hint("tls") in err
