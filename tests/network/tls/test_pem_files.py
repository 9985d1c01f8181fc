"""Tests for reading and writing certificate and key files."""

import os
import stat
from pathlib import Path

import pytest

from raftsim.network.tls import TlsError
from raftsim.network.tls.certificates import Issued
from raftsim.network.tls.pem_files import read_pem, write_pem

ISSUED = Issued(b"certificate", b"key")


def test_file_size_limit(tmp_path: Path) -> None:
    path = tmp_path / "a.pem"
    path.write_bytes(bytes(1 << 20))
    assert len(read_pem(path)) == 1 << 20
    path.write_bytes(bytes((1 << 20) + 1))
    with pytest.raises(TlsError, match="1 MiB"):
        read_pem(path)


def test_certificate_is_public_and_key_is_private(tmp_path: Path) -> None:
    paths = (tmp_path / "a.pem", tmp_path / "a-key.pem")
    umask = os.umask(0)
    try:
        write_pem(ISSUED, *paths)
    finally:
        os.umask(umask)
    assert [stat.S_IMODE(path.stat().st_mode) for path in paths] == [0o644, 0o600]


@pytest.mark.parametrize("name", ["a.pem", "a-key.pem"])
def test_existing_file_is_not_overwritten(tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_bytes(b"old")
    with pytest.raises(TlsError, match=name):
        write_pem(ISSUED, tmp_path / "a.pem", tmp_path / "a-key.pem")
    assert (tmp_path / name).read_bytes() == b"old"
