"""A faster alternative to `msgpack.packb`, which creates a new Packer for every value."""

from collections.abc import Callable
from typing import Final

import msgpack

# The `pack` methods of idle Packers, which aren't thread-safe. There's at most one for each thread that packs at the
# same time, and each keeps a buffer that fits its largest value.
_idle: Final[list[Callable[[object], bytes]]] = []
_KEPT_BYTES: Final = 1 << 20  # After a larger value, the Packer is dropped to free its buffer.


def pack(value: object) -> bytes:
    """Return `value` as MessagePack."""
    try:
        pack_value = _idle.pop()
    except IndexError:
        pack_value = msgpack.Packer().pack
    packed = pack_value(value)
    if len(packed) <= _KEPT_BYTES:
        _idle.append(pack_value)
    return packed
