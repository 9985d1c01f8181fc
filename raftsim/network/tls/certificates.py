"""Creates and describes a cluster's certificate authority (CA) and the certificates that it signs.

As in Nomad, keys are EC P-256. Descriptions have the same rows as `nomad tls ca info` and `nomad tls cert info`.
"""

import ipaddress
import re
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from raftsim.network.addresses import host_of
from raftsim.network.tls import TlsError

_CLI: Final = "cli"
MAX_DAYS: Final = 36500
_ATTRIBUTE_LABELS: Final = {NameOID.STREET_ADDRESS: "STREET", NameOID.POSTAL_CODE: "POSTALCODE"}


_SUBJECT: Final = {
    "country": NameOID.COUNTRY_NAME,
    "province": NameOID.STATE_OR_PROVINCE_NAME,
    "locality": NameOID.LOCALITY_NAME,
    "street_address": NameOID.STREET_ADDRESS,
    "postal_code": NameOID.POSTAL_CODE,
    "organization": NameOID.ORGANIZATION_NAME,
    "organizational_unit": NameOID.ORGANIZATIONAL_UNIT_NAME,
}
_USAGES: Final = (ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH)
_SignerKey = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey


@dataclass(frozen=True, slots=True)
class Issued:
    """A certificate and its key, in PEM format."""

    certificate: bytes
    key: bytes


@dataclass(frozen=True, slots=True)
class Names:
    """The names and addresses in a certificate. `common_name` is one of `dns`."""

    common_name: str
    dns: tuple[str, ...]
    ips: tuple[str, ...]


def names_of(role: str, region: str, domain: str, *, dns: Sequence[str] = (), ips: Sequence[str] = ()) -> Names:
    """Return the given names, followed by the names that Nomad includes in certificates for `role`."""
    name = f"{role}.{region}.{domain}"
    default_dns = [name, f"{role}.{region}.nomad", f"{role}.global.nomad", "localhost"]  # duplicates are removed below
    default_ips = [] if role == _CLI else ["127.0.0.1"]
    return Names(name, tuple(dict.fromkeys([*dns, *default_dns])), tuple(dict.fromkeys([*ips, *default_ips])))


def create_ca(
    *, common_name: str = "", days: int = 1825, permitted: Sequence[str] = (), subject: Mapping[str, str] | None = None
) -> Issued:
    """Create a CA. If `permitted` lists any domains, the CA can only sign certificates for those domains.

    The keys of `subject` can be country, province, locality, street_address, postal_code, organization, and
    organizational_unit. Raises TlsError if a value isn't valid in a certificate.
    """
    key = ec.generate_private_key(ec.SECP256R1())
    serial = _serial()
    attributes = [(_SUBJECT[field], value) for field, value in (subject or {}).items() if value]
    attributes.append((NameOID.COMMON_NAME, common_name or f"Nomad Agent CA {serial}"))
    try:
        name = x509.Name([x509.NameAttribute(oid, value) for oid, value in attributes])
        domains = [_dns_name(domain) for domain in permitted]
    except ValueError as error:
        raise TlsError(f"invalid certificate field: {error}") from None
    identity = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    builder = (
        _builder(name, name, serial, days)
        .public_key(key.public_key())
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(_key_usage(signs=True), critical=True)
        .add_extension(identity, critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identity), critical=False)
    )
    if domains:
        builder = builder.add_extension(x509.NameConstraints(domains, None), critical=True)
    return _issued(builder.sign(key, hashes.SHA256()), key)


def create_certificate(ca: bytes, ca_key: bytes, names: Names, *, days: int = 365) -> Issued:
    """Create a certificate signed by the CA. `ca` and `ca_key` are in PEM format. Raises TlsError."""
    authority, signer = _authority(ca, ca_key)
    key = ec.generate_private_key(ec.SECP256R1())
    try:
        alternatives = [_dns_name(name) for name in names.dns]
        addresses = [x509.IPAddress(ipaddress.ip_address(host_of(ip))) for ip in names.ips]
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, names.common_name)])
    except ValueError as error:
        raise TlsError(f"invalid certificate field: {error}") from None
    _check_permitted(authority, names)
    builder = (
        _builder(subject, authority.subject, _serial(), days)
        .public_key(key.public_key())
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_key_usage(signs=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage(_USAGES), critical=False)
        .add_extension(x509.SubjectAlternativeName([*alternatives, *addresses]), critical=False)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(_authority_identity(authority, signer), critical=False)
    )
    return _issued(builder.sign(signer, hashes.SHA256()), key)


def read_certificate(pem: bytes) -> x509.Certificate:
    """Return the first certificate in `pem`. Raises TlsError."""
    try:
        return x509.load_pem_x509_certificate(pem)
    except ValueError:
        raise TlsError("no valid PEM certificate found") from None


def permitted_domains(certificate: x509.Certificate) -> list[str]:
    """Return the domains that a CA is restricted to, or an empty list if it's unrestricted."""
    constraints = _extension(certificate, x509.NameConstraints)
    permitted = constraints.permitted_subtrees if constraints else None
    return [name.value for name in permitted or () if isinstance(name, x509.DNSName)]


def _extension[E: x509.ExtensionType](certificate: x509.Certificate, kind: type[E]) -> E | None:
    return next((extension.value for extension in certificate.extensions if isinstance(extension.value, kind)), None)


def _authority(ca: bytes, ca_key: bytes) -> tuple[x509.Certificate, _SignerKey]:
    authority = read_certificate(ca)
    try:
        signer = serialization.load_pem_private_key(ca_key, password=None)
    except ValueError, TypeError, UnsupportedAlgorithm:
        raise TlsError("the CA key must be an unencrypted private key in PEM format") from None
    if not isinstance(signer, ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey):
        raise TlsError("the CA key must be an EC or RSA key")
    if signer.public_key() != authority.public_key():
        raise TlsError("the CA key doesn't match the CA certificate")
    constraints = _extension(authority, x509.BasicConstraints)
    if constraints is None or not constraints.ca:
        raise TlsError("the CA certificate doesn't belong to a certificate authority")
    if authority.not_valid_after_utc <= datetime.now(UTC):
        raise TlsError(f"the CA certificate expired at {authority.not_valid_after_utc:%Y-%m-%d %H:%M:%S} UTC")
    return authority, signer


def _dns_name(name: str) -> x509.DNSName:
    """Validate a DNS name, which may start with a wildcard or, for a domain, a dot. Raises ValueError."""
    host_of(re.sub(r"^\*?\.", "", name))
    return x509.DNSName(name)


def _check_permitted(authority: x509.Certificate, names: Names) -> None:
    """Raise TlsError if a name is outside the CA's permitted domains, since no client would accept the certificate."""
    permitted = permitted_domains(authority)
    for name in names.dns:
        if permitted and not any(name == domain or name.endswith(f".{domain}") for domain in permitted):
            raise TlsError(f"the CA isn't permitted to sign for {name} (permitted domains: {', '.join(permitted)})")


def _authority_identity(authority: x509.Certificate, signer: _SignerKey) -> x509.AuthorityKeyIdentifier:
    identity = _extension(authority, x509.SubjectKeyIdentifier)
    if identity is None:
        return x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key())
    return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identity)


def _builder(subject: x509.Name, issuer: x509.Name, serial: int, days: int) -> x509.CertificateBuilder:
    if not 0 < days <= MAX_DAYS:
        raise TlsError(f"the validity period must be 1 to {MAX_DAYS} days, got {days}")
    now = datetime.now(UTC)
    builder = x509.CertificateBuilder().subject_name(subject).issuer_name(issuer).serial_number(serial)
    return builder.not_valid_before(now).not_valid_after(now + timedelta(days=days))


def _key_usage(*, signs: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        content_commitment=False,
        key_encipherment=not signs,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=signs,
        crl_sign=signs,
        encipher_only=False,
        decipher_only=False,
    )


def _serial() -> int:
    return 1 + secrets.randbits(127)


def _issued(certificate: x509.Certificate, key: ec.EllipticCurvePrivateKey) -> Issued:
    pem, key_format = serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL
    return Issued(certificate.public_bytes(pem), key.private_bytes(pem, key_format, serialization.NoEncryption()))


def describe_ca(pem: bytes) -> list[tuple[str, str]]:
    """Return the rows that describe a CA certificate. Raises TlsError."""
    certificate = read_certificate(pem)
    return [*_common(certificate), ("Permitted DNS Domains", _listed(permitted_domains(certificate)))]


def describe_certificate(pem: bytes) -> list[tuple[str, str]]:
    """Return the rows that describe any certificate. Raises TlsError."""
    certificate = read_certificate(pem)
    names = _extension(certificate, x509.SubjectAlternativeName)
    dns_names = names.get_values_for_type(x509.DNSName) if names else []
    ips = names.get_values_for_type(x509.IPAddress) if names else []
    return [
        *_common(certificate),
        ("DNS Names", _listed(dns_names)),
        ("IP Addresses", _listed([str(ip) for ip in ips])),
    ]


def _common(certificate: x509.Certificate) -> list[tuple[str, str]]:
    issuers = certificate.issuer.get_attributes_for_oid(NameOID.COMMON_NAME)
    return [
        ("Serial Number", str(certificate.serial_number)),
        ("Issuer CN", str(issuers[0].value) if issuers else ""),
        ("Common Name", certificate.subject.rfc4514_string(_ATTRIBUTE_LABELS)),
        ("Expiry Date", f"{certificate.not_valid_after_utc:%Y-%m-%d %H:%M:%S} +0000 UTC"),
    ]


def _listed(values: list[str]) -> str:
    return f"[{' '.join(values)}]"
