"""Describe how two snapshots differ, without the state machine that wrote them.

The default state machine writes MessagePack records, and some of its layers start with a marker byte.
"""

from collections.abc import Iterator
from typing import Any, Final

import msgpack

from raftsim.base.quoting import shortened

_SHOWN: Final = 3  # differences
_MAX_VALUE_CHARS: Final = 120
_CONTEXT_BYTES: Final = 30
_MAX_SKIPPED_BYTES: Final = 100  # With more bytes between the records, the snapshot is in another format.


def snapshot_difference(labels: tuple[str, str], first: bytes, second: bytes) -> str:
    """Return a sentence about the differences. `labels` name the snapshots, as in "n1's"."""
    contents = dict(_contents(first)), dict(_contents(second))
    differences = []
    for subject in contents[0] | contents[1]:
        values = [shortened(side.get(subject, "missing"), _MAX_VALUE_CHARS) for side in contents]
        if values[0] != values[1]:
            differences.append(f"{subject} is {values[0]} in {labels[0]}, but {values[1]} in {labels[1]}")
    if len(differences) > _SHOWN:
        differences[_SHOWN:] = [f"Other differences: {len(differences) - _SHOWN}"]
    return ". ".join(differences) or _byte_difference(labels, first, second)


def _contents(state: bytes) -> Iterator[tuple[str, str]]:
    """Yield the name and the value of everything that's recognized."""
    for record in _records(state):
        match record:
            case ["variables", _, int(index), _]:
                yield "The last change's index", str(index)
            case [str(namespace), str(path), dict(items), int(created), _, int(modified), _, *locks]:
                lock = f", locked by {locks[0][0]}" if locks and isinstance(locks[0], list) and locks[0] else ""
                name = path if namespace == "default" else f"{namespace}:{path}"
                yield f"Variable {name}", f"{items} (created at index {created}, modified at {modified}{lock})"
            case [int(id), int(), int(), int(), list(results)]:
                yield f"Session {id}", f"open with {len(results)} results"


def _records(state: bytes) -> Iterator[Any]:
    offset = 0
    for _ in range(_MAX_SKIPPED_BYTES):
        unpacker = msgpack.Unpacker(strict_map_key=False, max_buffer_size=len(state) + 1)
        unpacker.feed(state[offset:])
        end = 0
        try:
            for record in unpacker:
                end = unpacker.tell()
                yield record
        except TypeError, ValueError, msgpack.UnpackException:
            pass
        offset += end + 1
        if offset >= len(state):
            return


def _byte_difference(labels: tuple[str, str], first: bytes, second: bytes) -> str:
    shared = min(len(first), len(second))
    offset = next((offset for offset in range(shared) if first[offset] != second[offset]), shared)
    excerpt = slice(max(0, offset - _CONTEXT_BYTES), offset + _CONTEXT_BYTES)
    return f"Around byte {offset}, {labels[0]} has {first[excerpt]!r}, but {labels[1]} has {second[excerpt]!r}"
