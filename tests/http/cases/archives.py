"""Valid and corrupt snapshot archives."""

import base64
import gzip
import hashlib
import io
import json
import tarfile
from collections.abc import Callable, Mapping
from typing import Any, Final

from tests.http.cases.match import expect

META, STATE, SUMS = "meta.json", "state.bin", "SHA256SUMS"
_KEYS: Final = {"Version", "ID", "Index", "Term", "Peers", "Configuration", "ConfigurationIndex", "Size"}


def check_archive(raw: bytes, told: str) -> bool:
    """Check the format of a snapshot, and its checksums in the archive and in the Digest header. Raises Mismatch."""
    expect(told == digest(raw), "Digest", told, digest(raw))
    files = unpack(raw)
    expect(list(files) == [META, STATE, SUMS], "the archive", list(files), [META, STATE, SUMS])
    meta = json.loads(files[META])
    expect(meta.keys() - {"HistoryID"} == _KEYS, META, meta, _KEYS)  # Nomad has no HistoryID
    expect(meta["Size"] == len(files[STATE]), "Size", meta["Size"], len(files[STATE]))
    expect(sorted(files[SUMS].splitlines()) == sorted(sums(files).splitlines()), SUMS, files[SUMS], sums(files))
    return True


def digest(raw: bytes) -> str:
    return f"sha-256={base64.b64encode(hashlib.sha256(raw).digest()).decode()}"


def unpack(raw: bytes) -> dict[str, bytes]:
    with tarfile.open(fileobj=io.BytesIO(gzip.decompress(raw))) as archive:
        return {member.name: archive.extractfile(member).read() for member in archive}  # type: ignore[union-attr]


def pack(files: Mapping[str, bytes]) -> bytes:
    """Make an archive that ends with exactly two empty tar blocks: some readers refuse more."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(data), 0o600
            archive.addfile(member, io.BytesIO(data))
        end = archive.offset + 2 * tarfile.BLOCKSIZE
    return gzip.compress(packed.getvalue()[:end])


def changed(raw: bytes, how: str) -> bytes:
    """The snapshot `raw` with one of CHANGES applied."""
    return raw if how == "as it is" else pack(CHANGES[how](unpack(raw)))


def sums(files: Mapping[str, bytes]) -> bytes:
    return b"".join(f"{hashlib.sha256(files[name]).hexdigest()}  {name}\n".encode() for name in (META, STATE))


def _meta(files: dict[str, bytes], **changes: Any) -> dict[str, bytes]:
    return _summed({**files, META: json.dumps({**json.loads(files[META]), **changes}).encode() + b"\n"})


def _summed(files: dict[str, bytes]) -> dict[str, bytes]:
    return {**files, SUMS: sums(files)}


CHANGES: Final[Mapping[str, Callable[[dict[str, bytes]], dict[str, bytes]]]] = {
    "another state, the old sums": lambda files: {**files, STATE: files[STATE] + b"x"},
    "a sum of another file": lambda files: {**files, SUMS: sums(files).replace(META.encode(), b"other")},
    "no metadata": lambda files: _summed({**files, META: b"none"}),
    "version 9": lambda files: _meta(files, Version=9),
    "another size": lambda files: _meta(files, Size=len(files[STATE]) + 1),
}
