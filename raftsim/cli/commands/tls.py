"""`raftsim tls`: creates a certificate authority and agent certificates, like Nomad's equivalent commands."""

import sys
from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import Failure, failing
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.printing.tables import columnize
from raftsim.network.tls import TlsError
from raftsim.network.tls.pem_files import ca_files, certificate_files, import_certificates, read_pem, write_pem

_DOMAIN: Final = "nomad"
_ANY_DOMAIN: Final = "#DOMAIN#"
_WARNING: Final = """\
==> WARNING: Anyone with this certificate can join the cluster as a server and
    read or change all of its state. Only install it on servers, and protect
    it as carefully as the CA key."""

tls = GoGroup(
    "tls",
    help="Generate and inspect TLS certificates.",
    examples=[
        ("Generate everything a three-server cluster needs", "raftsim tls ca create && raftsim tls cert create -server")
    ],
)
ca = GoGroup(
    "ca",
    help="Manage the certificate authority (CA) for a cluster.",
    examples=[("Create a CA", "raftsim tls ca create")],
)
cert = GoGroup(
    "cert",
    help="Manage certificates for servers, clients, and the CLI.",
    examples=[("Create a server certificate", "raftsim tls cert create -server")],
)
tls.add_command(ca)
tls.add_command(cert)


@ca.command(
    "create",
    ("Create a CA in the current directory", "raftsim tls ca create"),
    ("Create a CA that's restricted to one domain", "raftsim tls ca create -name-constraint -domain=example.com"),
)
@option(
    "additional-domain",
    value="<domain>",
    multiple=True,
    help="An additional domain to allow with -name-constraint. Can be repeated.",
)
@option(
    "common-name",
    value="<name>",
    default="",
    help='The common name of the CA. Default: "Nomad Agent CA" followed by a number.',
)
@option("country", value="<code>", default="", help="The country in the CA's subject.")
@option("days", value="<days>", type=int, default=1825, help="Number of days that the CA is valid for.")
@option("domain", value="<domain>", default=_DOMAIN, help="The cluster's domain. Requires -name-constraint.")
@option("locality", value="<name>", default="", help="The locality in the CA's subject.")
@option("name-constraint", help="Restrict the CA to signing for -domain, -additional-domain, localhost, and nomad.")
@option("organization", value="<name>", default="", help="The organization in the CA's subject.")
@option("organizational-unit", value="<name>", default="", help="The organizational unit in the CA's subject.")
@option("postal-code", value="<code>", default="", help="The postal code in the CA's subject.")
@option("province", value="<name>", default="", help="The province in the CA's subject.")
@option("street-address", value="<address>", default="", help="The street address in the CA's subject.")
def create_ca(
    *,
    additional_domain: tuple[str, ...],
    common_name: str,
    days: int,
    domain: str,
    name_constraint: bool,
    **subject: str,
) -> None:
    """Create a certificate authority.

    The CA's certificate and signing key are written to <domain>-agent-ca.pem and <domain>-agent-ca-key.pem in the
    current directory. Existing files are never overwritten. Keep the key secret, because anyone who has it can issue
    certificates for your cluster.
    """
    if domain != _DOMAIN and not name_constraint:
        raise Failure("Please provide the -name-constraint flag to use a custom domain constraint")
    if domain == _DOMAIN and name_constraint:
        raise Failure("Please provide the -domain flag if you want to enable custom domain constraints")
    if additional_domain and not name_constraint:
        raise Failure("Please provide the -name-constraint flag to use additional domains")

    certificate_path, key_path = (Path(_checked_filename(name)) for name in ca_files(domain))
    _reject_existing(("CA certificate", certificate_path), ("CA key", key_path))
    permitted = [domain, "localhost", _DOMAIN, *additional_domain] if name_constraint else []
    with failing(TlsError):
        issued = import_certificates().create_ca(
            common_name=common_name, days=days, permitted=permitted, subject=subject
        )
        write_pem(issued, certificate_path, key_path)
    print(f"==> CA certificate saved to: {certificate_path}")
    print(f"==> CA certificate key saved to: {key_path}")


@cert.command(
    "create",
    ("Create a server certificate for the global region", "raftsim tls cert create -server"),
    ("Create a server certificate for another region", "raftsim tls cert create -server -region=eu"),
    ("Create a CLI certificate", "raftsim tls cert create -cli"),
)
@option(
    "additional-dnsname",
    value="<name>",
    multiple=True,
    help="A DNS name to include in addition to localhost. Can be repeated.",
)
@option(
    "additional-ipaddress",
    value="<ip>",
    multiple=True,
    help=(
        "An additional IP address to include. Server and client certificates always include 127.0.0.1. Can be repeated."
    ),
)
@option(
    "ca",
    value="<path>",
    default=f"{_ANY_DOMAIN}-agent-ca.pem",
    help="The CA certificate. Default: <domain>-agent-ca.pem.",
)
@option("cli", help="Create a CLI certificate.")
@option("client", help="Create a client certificate.")
@option("days", value="<days>", type=int, default=365, help="Number of days that the certificate is valid for.")
@option("domain", value="<domain>", default=_DOMAIN, help="The cluster's domain. Default: nomad.")
@option(
    "key",
    value="<path>",
    default=f"{_ANY_DOMAIN}-agent-ca-key.pem",
    help="The CA key. Default: <domain>-agent-ca-key.pem.",
)
@option(
    "region",
    "cluster-region",
    value="<region>",
    envvar="NOMAD_REGION",
    default="global",
    help="The region. Default: global. Overrides the NOMAD_REGION environment variable if set.",
)
@option("server", help="Create a server certificate.")
def create_cert(
    *,
    additional_dnsname: tuple[str, ...],
    additional_ipaddress: tuple[str, ...],
    ca: str,
    cli: bool,
    client: bool,
    days: int,
    domain: str,
    key: str,
    region: str,
    server: bool,
) -> None:
    """Create a certificate signed by your CA.

    Create the CA first with 'raftsim tls ca create'. The certificate is written to <region>-<role>-<domain>.pem in the
    current directory, with its key next to it. Existing files are never overwritten.

    The certificate is issued for <role>.<region>.nomad. With verify_server_hostname, agents only accept servers named
    server.<region>.nomad.
    """
    roles = [role for role, selected in (("server", server), ("client", client), ("cli", cli)) if selected]
    if len(roles) != 1:
        raise Failure("Please provide either -server, -client, or -cli")

    role = roles[0]
    certificate_path, key_path = (Path(_checked_filename(name)) for name in certificate_files(role, region, domain))
    _reject_existing(("Certificate", certificate_path), ("Key", key_path))
    ca, key = (path.replace(_ANY_DOMAIN, domain) for path in (ca, key))
    with failing(TlsError, "Error reading CA"):
        ca_pem = read_pem(Path(ca))
    with failing(TlsError, "Error reading CA key"):
        key_pem = read_pem(Path(key))
    with failing(TlsError):
        issue = import_certificates()
        names = issue.names_of(role, region, domain, dns=additional_dnsname, ips=additional_ipaddress)
        issued = issue.create_certificate(ca_pem, key_pem, names, days=days)
        if server:
            print(_WARNING, file=sys.stderr)
        print(f"==> Using CA file {ca} and CA key {key}")
        write_pem(issued, certificate_path, key_path)
    print(f"==> {role.capitalize()} Certificate saved to {certificate_path}")
    print(f"==> {'CLI' if cli else role.capitalize()} Certificate key saved to {key_path}")


@ca.command("info", ("Inspect the CA", "raftsim tls ca info nomad-agent-ca.pem"))
@click.argument("path", metavar="<CA file>", type=Path)
def ca_info(*, path: Path) -> None:
    """Show a CA certificate."""
    _show("CA", path, "describe_ca")


@cert.command("info", ("Inspect a certificate", "raftsim tls cert info global-server-nomad.pem"))
@click.argument("path", metavar="<certificate file>", type=Path)
def cert_info(*, path: Path) -> None:
    """Show a certificate's names and expiration date."""
    _show("certificate", path, "describe_certificate")


def _show(label: str, path: Path, describe: str) -> None:
    with failing(TlsError, f"Error reading {label} file"):
        pem = read_pem(path)
        rows = getattr(import_certificates(), describe)(pem)
    print(columnize(rows))


def _checked_filename(name: str) -> str:
    if "/" in name or "\0" in name:
        raise Failure(f"invalid file name {name!r}: a region or domain can't contain slashes or null characters")
    return name


def _reject_existing(*files: tuple[str, Path]) -> None:
    for label, path in files:
        if path.exists():
            raise Failure(f"{label} file '{path}' already exists")
