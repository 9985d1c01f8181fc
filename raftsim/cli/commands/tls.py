"""`raftsim tls`: creates a certificate authority and agent certificates, like Nomad's equivalent commands."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

import click

from raftsim.base.errors import Failure, failing
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.printing.tables import columnize
from raftsim.network.tls import TlsError
from raftsim.network.tls.pem_files import ca_files, certificate_files, issuing, read_pem, write_pem

_DOMAIN: Final = "nomad"
_ANY_DOMAIN: Final = "#DOMAIN#"
_WARNING: Final = """\
==> WARNING: Anyone with this certificate can become a server of the cluster,
    and see and change all of its state. Keep it on servers only, as safe as
    the key of the CA."""

tls = GoGroup(
    "tls",
    help="Make certificates for a cluster and look at them.",
    examples=[("Everything for a cluster of three", "raftsim tls ca create && raftsim tls cert create -server")],
)
ca = GoGroup(
    "ca",
    help="An authority that signs the certificates of one cluster.",
    examples=[("Make one", "raftsim tls ca create")],
)
cert = GoGroup(
    "cert",
    help="Certificates for servers, clients and the command line.",
    examples=[("Make one for servers", "raftsim tls cert create -server")],
)
tls.add_command(ca)
tls.add_command(cert)


@ca.command(
    "create",
    ("Make an authority in this directory", "raftsim tls ca create"),
    ("One that can sign for a domain only", "raftsim tls ca create -name-constraint -domain=example.com"),
)
@option(
    "additional-domain",
    value="<domain>",
    multiple=True,
    help="A domain to allow with -name-constraint. May be repeated.",
)
@option("common-name", value="<name>", default="", help='The name of the CA. Default: "Nomad Agent CA" and a number.')
@option("country", value="<code>", default="", help="The country in the name of the CA.")
@option("days", value="<days>", type=int, default=1825, help="How long it is valid.")
@option("domain", value="<domain>", default=_DOMAIN, help="The domain of the cluster, with -name-constraint.")
@option("locality", value="<name>", default="", help="The locality in the name of the CA.")
@option(
    "name-constraint", help="Let the CA sign for -domain, -additional-domain, localhost and nomad only, and no others."
)
@option("organization", value="<name>", default="", help="The organization in the name of the CA.")
@option("organizational-unit", value="<name>", default="", help="The organizational unit in the name of the CA.")
@option("postal-code", value="<code>", default="", help="The postal code in the name of the CA.")
@option("province", value="<name>", default="", help="The province in the name of the CA.")
@option("street-address", value="<address>", default="", help="The street address in the name of the CA.")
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

    certificate_path, key_path = (Path(_plain(name)) for name in ca_files(domain))
    _refuse_existing(("CA certificate", certificate_path), ("CA key", key_path))
    permitted = [domain, "localhost", _DOMAIN, *additional_domain] if name_constraint else []
    with failing(TlsError):
        issued = issuing().create_ca(common_name=common_name, days=days, permitted=permitted, subject=subject)
        write_pem(issued, certificate_path, key_path)
    print(f"==> CA certificate saved to: {certificate_path}")
    print(f"==> CA certificate key saved to: {key_path}")


@cert.command(
    "create",
    ("For the servers of the region global", "raftsim tls cert create -server"),
    ("For the servers of another region", "raftsim tls cert create -server -region=eu"),
    ("For the command line", "raftsim tls cert create -cli"),
)
@option("additional-dnsname", value="<name>", multiple=True, help="One more name, beside localhost. May be repeated.")
@option(
    "additional-ipaddress",
    value="<ip>",
    multiple=True,
    help="One more IP address, beside the 127.0.0.1 of servers and clients. May be repeated.",
)
@option("ca", value="<path>", default=f"{_ANY_DOMAIN}-agent-ca.pem", help="The CA. Default: <domain>-agent-ca.pem.")
@option("cli", help="Make a certificate for the command line.")
@option("client", help="Make a certificate for a client.")
@option("days", value="<days>", type=int, default=365, help="How long it is valid.")
@option("domain", value="<domain>", default=_DOMAIN, help="The domain of the cluster. Default: nomad.")
@option(
    "key",
    value="<path>",
    default=f"{_ANY_DOMAIN}-agent-ca-key.pem",
    help="Its key. Default: <domain>-agent-ca-key.pem.",
)
@option(
    "region",
    "cluster-region",
    value="<region>",
    envvar="NOMAD_REGION",
    default="global",
    help="The region. Default: global. Overrides the NOMAD_REGION environment variable if set.",
)
@option("server", help="Make a certificate for servers.")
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
    roles = [role for role, wanted in (("server", server), ("client", client), ("cli", cli)) if wanted]
    if len(roles) != 1:
        raise Failure("Please provide either -server, -client, or -cli")

    role = roles[0]
    certificate_path, key_path = (Path(_plain(name)) for name in certificate_files(role, region, domain))
    _refuse_existing(("Certificate", certificate_path), ("Key", key_path))
    ca, key = (path.replace(_ANY_DOMAIN, domain) for path in (ca, key))
    with failing(TlsError, "Error reading CA"):
        ca_pem = read_pem(Path(ca))
    with failing(TlsError, "Error reading CA key"):
        key_pem = read_pem(Path(key))
    with failing(TlsError):
        issue = issuing()
        names = issue.names_of(role, region, domain, dns=additional_dnsname, ips=additional_ipaddress)
        issued = issue.create_certificate(ca_pem, key_pem, names, days=days)
        if server:
            print(_WARNING, file=sys.stderr)
        print(f"==> Using CA file {ca} and CA key {key}")
        write_pem(issued, certificate_path, key_path)
    print(f"==> {role.capitalize()} Certificate saved to {certificate_path}")
    print(f"==> {'CLI' if cli else role.capitalize()} Certificate key saved to {key_path}")


@ca.command("info", ("Look at the authority", "raftsim tls ca info nomad-agent-ca.pem"))
@click.argument("path", metavar="<CA file>", type=Path)
def ca_info(*, path: Path) -> None:
    """Show a CA certificate."""
    _show("CA", path, "describe_ca")


@cert.command("info", ("Look at a certificate", "raftsim tls cert info global-server-nomad.pem"))
@click.argument("path", metavar="<certificate file>", type=Path)
def cert_info(*, path: Path) -> None:
    """Show a certificate's names and expiration date."""
    _show("certificate", path, "describe_certificate")


def _show(what: str, path: Path, describe: str) -> None:
    with failing(TlsError, f"Error reading {what} file"):
        pem = read_pem(path)
        issuing()
        from raftsim.network.tls import certificates as describing

        rows = getattr(describing, describe)(pem)
    print(columnize(rows))


def _plain(name: str) -> str:
    if "/" in name or "\0" in name:
        raise Failure(f"{name!r} cannot be the name of a file: a region or domain is one word")
    return name


def _refuse_existing(*files: tuple[str, Path]) -> None:
    for what, path in files:
        if path.exists():
            raise Failure(f"{what} file '{path}' already exists")
