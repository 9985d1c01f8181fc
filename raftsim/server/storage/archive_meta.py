"""The `meta.json` file in a snapshot archive, which describes the state."""

import json
from base64 import b64encode
from dataclasses import dataclass
from typing import Any, Final

import msgpack

from raftsim.base.input.nesting import load_json
from raftsim.machine.variable_records import MAX_UINT64
from raftsim.raft.config import Config
from raftsim.raft.log import SnapshotMeta

CANNOT_RESTORE: Final = "Raft error when restoring snapshot: "
# Release 0.3.0 and earlier saved such archives from a server that had restarted without a leader.
EMPTY: Final = "the snapshot is empty, because its server hadn't applied any log entries"
# Nomad rejects this version up front. That's deliberate, because a Nomad server that fails in the middle of a restore
# can never start again.
VERSION: Final = 2
_VERSIONS: Final = (0, 1, VERSION)  # versions that can be restored
_VOTER: Final = 0
_NONVOTER: Final = 1
_NUMBERS: Final = ("Version", "Index", "Term", "ConfigurationIndex", "Size")
_STRINGS: Final = ("ID", "HistoryID")


class ArchiveError(Exception):
    """The file is corrupt or isn't an archive. The message matches Nomad's."""


@dataclass(frozen=True, slots=True)
class Meta:
    """A parsed `meta.json`. `document` is the entire file, and the other fields are the ones that raftsim uses."""

    document: dict[str, Any]
    version: int
    id: str
    index: int
    term: int
    size: int
    history_id: str  # "" in the archives of releases before 0.4.0

    def check(self, size: int) -> None:
        """Raise ArchiveError unless a state of `size` bytes can be restored with this metadata."""
        if self.version not in _VERSIONS:
            raise ArchiveError(f"{CANNOT_RESTORE}unsupported snapshot version {self.version}")
        if self.size != size:
            raise ArchiveError(f"{CANNOT_RESTORE}failed to write snapshot, size didn't match ({size} != {self.size})")
        if self.index == 0:
            raise ArchiveError(f"{CANNOT_RESTORE}{EMPTY}. Restoring it would delete everything, so use another backup")

    def with_size(self, size: int) -> bytes:
        """Return this `meta.json`, updated for a state of `size` bytes."""
        return _encoded({**self.document, "Version": VERSION, "Size": size})


def describe(snapshot: SnapshotMeta, size: int, wall_ns: int, history_id: str) -> bytes:
    """Return the `meta.json` for a state of `size` bytes, taken at the Unix time `wall_ns`."""
    config = snapshot.config
    document = {
        "Version": VERSION,
        "ID": f"{snapshot.term}-{snapshot.index}-{wall_ns // 1_000_000}",
        "Index": snapshot.index,
        "Term": snapshot.term,
        "Peers": b64encode(_peers(config)).decode(),
        "Configuration": {
            "Servers": [
                {
                    "Suffrage": _VOTER if server.id in config.voters else _NONVOTER,
                    "ID": server.id,
                    "Address": server.address,
                }
                for server in config.servers
            ]
        },
        "ConfigurationIndex": snapshot.config_index,
        "Size": size,
        "HistoryID": history_id,
    }
    return _encoded(document)


def _encoded(document: dict[str, Any]) -> bytes:
    # UTF-8 can't encode a lone surrogate, but its backslash escape is valid JSON.
    return json.dumps(document, separators=(",", ":"), ensure_ascii=False).encode(errors="backslashreplace") + b"\n"


def _peers(config: Config) -> bytes:
    """Encode the voters' addresses in the legacy format that predates Raft configurations."""
    addresses = [server.address.encode() for server in config.servers if server.id in config.voters]
    packed: bytes = msgpack.packb(addresses, use_bin_type=False)
    return packed


def parse_meta(text: bytes) -> Meta:
    """Parse `meta.json`. Raises ArchiveError if it's invalid."""
    try:
        document = load_json(text)
    except ValueError as error:
        raise _decode_error(str(error) if text else "EOF") from None
    if not isinstance(document, dict):
        raise _decode_error("not an object")
    numbers = {name: document.get(name, 0) for name in _NUMBERS}
    for name, value in numbers.items():
        if type(value) is not int or not 0 <= value <= MAX_UINT64:
            raise _decode_error(f"{name} is not an unsigned integer")
    strings = {name: document.get(name, "") for name in _STRINGS}
    for name, value in strings.items():
        if not isinstance(value, str):
            raise _decode_error(f"{name} is not a string")
    return Meta(
        document=document,
        version=numbers["Version"],
        id=strings["ID"],
        index=numbers["Index"],
        term=numbers["Term"],
        size=numbers["Size"],
        history_id=strings["HistoryID"],
    )


def _decode_error(reason: str) -> ArchiveError:
    return ArchiveError(f"failed to read snapshot file: failed to decode snapshot metadata: {reason}")
