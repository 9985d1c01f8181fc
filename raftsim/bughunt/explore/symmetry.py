"""Symmetry reduction, which merges states that differ only in their server names."""

import struct
from collections.abc import Iterable, Sequence
from itertools import permutations

from raftsim.bughunt.explore import state_hash


class Fingerprints:
    """Computes state fingerprints. States that differ only in their server names get the same key.

    Each component of a state (a server, an in-flight message, or the history) is hashed to 64 bits once per permutation
    of the server names. The hashes for all permutations are packed into one integer, and a state's fingerprint is the
    XOR of its components' integers. A step therefore only needs to rehash the components that it changes.

    A state's key is the smallest hash in its fingerprint. With a million states, the probability of a collision is 1 in
    30 million.
    """

    def __init__(self, names: Sequence[str]) -> None:
        self._orders = list(permutations(range(len(names))))
        self._renamings = [{names[old]: names[new] for old, new in enumerate(order)} for order in self._orders]
        self._unpack = struct.Struct(f"<{len(self._orders)}Q").unpack
        self._bytes = 8 * len(self._orders)

    def key_of(self, fingerprint: int) -> int:
        """Return the key of the state with this fingerprint."""
        hashes: tuple[int, ...] = self._unpack(fingerprint.to_bytes(self._bytes, "little"))
        return min(hashes)

    def server(self, position: int, state: state_hash.Frozen) -> int:
        return self._pack(
            ("server", order[position], state_hash.rename(state, names)) for order, names in self._pairs()
        )

    def message(self, message: state_hash.Frozen) -> int:
        return self._pack(("message", state_hash.rename(message, names)) for names in self._renamings)

    def history(self, leaders: tuple[tuple[int, int], ...], rest: state_hash.Frozen) -> int:
        """Fingerprint a history. `leaders` holds (term, server position) pairs."""
        return self._pack(
            ("history", tuple((term, order[position]) for term, position in leaders), rest) for order in self._orders
        )

    def _pairs(self) -> list[tuple[tuple[int, ...], dict[str, str]]]:
        return list(zip(self._orders, self._renamings, strict=True))

    def _pack(self, forms: Iterable[state_hash.Frozen]) -> int:
        total = 0
        for shift, form in enumerate(forms):
            total |= state_hash.digest(form) << (64 * shift)
        return total
