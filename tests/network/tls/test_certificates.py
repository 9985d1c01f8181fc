"""Tests for the contents of generated certificates, and for which CAs can sign them."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ed25519, rsa

from raftsim.network.tls import TlsError
from raftsim.network.tls.certificates import (
    Issued,
    Names,
    create_ca,
    create_certificate,
    describe_certificate,
    names_of,
    read_certificate,
)
from tests.network.tls.pki import the_past

NAMES = names_of("server", "global", "nomad")
KEY_USAGES = (
    "digital_signature",
    "content_commitment",
    "key_encipherment",
    "data_encipherment",
    "key_agreement",
    "key_cert_sign",
    "crl_sign",
)


def signed_by(ca: Issued, names: Names = NAMES) -> x509.Certificate:
    return read_certificate(create_certificate(ca.certificate, ca.key, names).certificate)


def critical_extensions(certificate: x509.Certificate) -> set[type]:
    return {type(extension.value) for extension in certificate.extensions if extension.critical}


def extension_of(certificate: x509.Certificate, kind: type[x509.ExtensionType]) -> Any:
    return certificate.extensions.get_extension_for_class(kind).value


def key_usages(certificate: x509.Certificate) -> set[str]:
    return {name for name in KEY_USAGES if getattr(extension_of(certificate, x509.KeyUsage), name)}


def validity(certificate: x509.Certificate) -> timedelta:
    return certificate.not_valid_after_utc - certificate.not_valid_before_utc


def key_pem(key: rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey) -> bytes:
    return key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def external_ca(*extensions: x509.ExtensionType) -> Issued:
    """Create a self-signed RSA certificate that has only `extensions`, as another tool might."""
    key = rsa.generate_private_key(65537, 1024)
    template = read_certificate(create_ca().certificate)
    builder = x509.CertificateBuilder(
        template.issuer,
        template.subject,
        key.public_key(),
        1,
        template.not_valid_before_utc,
        template.not_valid_after_utc,
    )
    for extension in extensions:
        builder = builder.add_extension(extension, critical=False)
    return Issued(builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM), key_pem(key))


def test_ca_profile() -> None:
    ca = read_certificate(create_ca(permitted=["nomad"], subject={"country": "FI", "locality": ""}).certificate)
    assert ca.subject.rfc4514_string() == f"CN=Nomad Agent CA {ca.serial_number},C=FI"
    assert extension_of(ca, x509.BasicConstraints).ca
    assert critical_extensions(ca) == {x509.BasicConstraints, x509.KeyUsage, x509.NameConstraints}
    assert key_usages(ca) == {"digital_signature", "key_cert_sign", "crl_sign"}
    assert validity(ca) == timedelta(days=1825)


def test_leaf_certificate_profile() -> None:
    leaf = signed_by(create_ca())
    assert not extension_of(leaf, x509.BasicConstraints).ca
    assert critical_extensions(leaf) == {x509.BasicConstraints, x509.KeyUsage}
    assert key_usages(leaf) == {"digital_signature", "key_encipherment"}
    assert validity(leaf) == timedelta(days=365)


def test_validity_period_limits() -> None:
    for days in (1, 36500):
        assert validity(read_certificate(create_ca(days=days).certificate)) == timedelta(days=days)
    for days in (-1, 0, 36501):
        with pytest.raises(TlsError, match=f"got {days}"):
            create_ca(days=days)


def test_name_constraints_permit_only_the_domain_and_its_subdomains() -> None:
    ca = create_ca(permitted=["corp.test"])
    signed_by(ca, Names("corp.test", ("corp.test", "a.corp.test", "*.corp.test"), ()))
    for name in ("a.test", "mycorp.test"):
        with pytest.raises(TlsError, match=f"sign for {name}"):
            signed_by(ca, Names("corp.test", ("corp.test", name), ()))


def test_expired_ca_is_rejected() -> None:
    with the_past():
        ca = create_ca(days=1)
    with pytest.raises(TlsError, match="expired"):
        signed_by(ca)


def test_unsupported_ca_key_type_is_rejected() -> None:
    with pytest.raises(TlsError, match="EC or RSA"):
        signed_by(replace(create_ca(), key=key_pem(ed25519.Ed25519PrivateKey.generate())))


def test_encrypted_ca_key_is_rejected() -> None:
    ca = create_ca()
    encrypted = serialization.load_pem_private_key(ca.key, None).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"secret")
    )
    with pytest.raises(TlsError, match="unencrypted"):
        signed_by(replace(ca, key=encrypted))


def test_ca_without_basic_constraints_is_rejected() -> None:
    with pytest.raises(TlsError, match="certificate authority"):
        signed_by(external_ca())


def test_external_ca_key_identifier_is_optional_and_preserved() -> None:
    constraints = x509.BasicConstraints(ca=True, path_length=None)
    ca = external_ca(constraints)
    signed_by(ca).verify_directly_issued_by(read_certificate(ca.certificate))
    leaf = signed_by(external_ca(constraints, x509.SubjectKeyIdentifier(b"custom")))
    assert extension_of(leaf, x509.AuthorityKeyIdentifier).key_identifier == b"custom"


def test_certificate_without_alternative_names_is_described() -> None:
    rows = dict(describe_certificate(external_ca().certificate))
    assert (rows["DNS Names"], rows["IP Addresses"]) == ("[]", "[]")
