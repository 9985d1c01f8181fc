"""Makes archives with arbitrary errors."""

import gzip
import io
import json
import tarfile
from collections.abc import Sequence
from hashlib import sha256
from typing import Any

from raftsim.server.storage.snapshot_archive import META, STATE, SUMS


def meta(**changes: Any) -> bytes:
    document = {"Version": 1, "ID": "2-9-1700000000000", "Index": 9, "Term": 2, "Peers": None}
    document |= {"Configuration": {"Servers": []}, "ConfigurationIndex": 1, "Size": 5, **changes}
    return json.dumps(document).encode() + b"\n"


def sums(*files: tuple[str, bytes]) -> bytes:
    return b"".join(f"{sha256(data).hexdigest()}  {name}\n".encode() for name, data in files)


def packed(files: Sequence[tuple[str, bytes]], after: bytes = bytes(1024)) -> bytes:
    """gzip(tar) of `files`, with `after` at the end."""
    tar = io.BytesIO()
    for name, data in files:
        member = tarfile.TarInfo(name)
        member.size = len(data)
        tar.write(member.tobuf(tarfile.USTAR_FORMAT) + data + bytes(-len(data) % 512))
    return gzip.compress(tar.getvalue() + after)


def archive(state: bytes = b"state", described: bytes | None = None) -> bytes:
    """A valid archive of `state`."""
    described = meta(Size=len(state)) if described is None else described
    return packed([(META, described), (STATE, state), (SUMS, sums((META, described), (STATE, state)))])


def members(data: bytes) -> dict[str, bytes]:
    """The files in an archive, in order."""
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        found = {}
        for member in tar:
            content = tar.extractfile(member)
            assert content is not None
            assert member.mode == 0o600
            found[member.name] = content.read()
        return found
