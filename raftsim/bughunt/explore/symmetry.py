"""Symmetry reduction: gives the same number to states that differ only in the names of the servers."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence
from itertools import permutations

from raftsim.bughunt.explore import state_hash


class Prints:
    """Symmetry reduction: states that differ only in the names of the servers get the same number.

    Every component of a state (a server, a message on its way, the history) is hashed to 64 bits for each renaming of
    the servers. The print of a state is the exclusive-or of these hashes, with all renamings side by side in one
    integer. So a step only hashes the components that it changes. The number of a state is the lowest of the hashes in
    its print. Among a million states, two get the same number with a probability of one in thirty million.
    """

    def __init__(self, names: Sequence[str]) -> None:
        self._orders = list(permutations(range(len(names))))
        self._renamings = [{names[old]: names[new] for old, new in enumerate(order)} for order in self._orders]
        self._unpack = struct.Struct(f"<{len(self._orders)}Q").unpack
        self._bytes = 8 * len(self._orders)

    def least(self, print: int) -> int:
        """The number of the state with this print."""
        numbers: tuple[int, ...] = self._unpack(print.to_bytes(self._bytes, "little"))
        return min(numbers)

    def server(self, place: int, state: state_hash.Frozen) -> int:
        return self._joined(("server", order[place], state_hash.rename(state, names)) for order, names in self._pairs())

    def message(self, message: state_hash.Frozen) -> int:
        return self._joined(("message", state_hash.rename(message, names)) for names in self._renamings)

    def history(self, leaders: tuple[tuple[int, int], ...], rest: state_hash.Frozen) -> int:
        """`leaders`: (term, place) pairs."""
        return self._joined(
            ("history", tuple((term, order[place]) for term, place in leaders), rest) for order in self._orders
        )

    def _pairs(self) -> list[tuple[tuple[int, ...], dict[str, str]]]:
        return list(zip(self._orders, self._renamings, strict=True))

    def _joined(self, forms: Iterable[state_hash.Frozen]) -> int:
        total = 0
        for shift, form in enumerate(forms):
            total |= state_hash.digest(form) << (64 * shift)
        return total
