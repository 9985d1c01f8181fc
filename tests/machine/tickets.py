"""State machines of users: one that is right, and others with a bug each."""

import json
from collections.abc import Iterable, Iterator
from random import random
from typing import Any, ClassVar

from raftsim.machine import InvalidRequest


class Tickets:
    """Sells numbered tickets."""

    sample_requests: ClassVar[list[bytes | tuple[Any, ...]]] = [b"sell", b"refund", ("sold",)]

    def __init__(self) -> None:
        self.last = 0
        self.sold = 0

    def check_command(self, data: bytes) -> None:
        if data not in (b"sell", b"refund"):
            raise InvalidRequest("only 'sell' and 'refund' are for sale")

    def apply(self, index: int, data: bytes) -> Any:  # noqa: ARG002 - the signature of machines
        if data == b"refund":
            self.sold = max(0, self.sold - 1)
            return self.sold
        self.last += 1
        self.sold += 1
        return self.last

    def query(self, query: tuple[Any, ...]) -> Any:
        if query != ("sold",):
            raise InvalidRequest("unknown query")
        return self.sold

    def snapshot(self) -> Iterator[bytes]:
        return iter([json.dumps([self.last, self.sold]).encode()])

    def restore(self, state: Iterable[bytes]) -> Iterator[None]:
        last, sold = json.loads(b"".join(state))
        yield
        self.last, self.sold = last, sold

    def replace(self, index: int, state: Iterable[bytes]) -> Iterator[None]:  # noqa: ARG002
        return self.restore(state)


class Forgetful(Tickets):
    """The snapshot lacks the number of the last ticket."""

    def snapshot(self) -> Iterator[bytes]:
        return iter([json.dumps([0, self.sold]).encode()])


class ForgetsSold(Tickets):
    """The snapshot lacks a value that only the query shows."""

    sample_requests: ClassVar[list[bytes | tuple[Any, ...]]] = [b"sell", ("sold",)]

    def snapshot(self) -> Iterator[bytes]:
        return iter([json.dumps([self.last, 0]).encode()])


class Moody(Tickets):
    """Its answers depend on chance."""

    def apply(self, index: int, data: bytes) -> Any:
        return [super().apply(index, data), random()]


class Silent(Tickets):
    """Clients know no request for it."""

    sample_requests: ClassVar[list[bytes | tuple[Any, ...]]] = []


class Picky(Tickets):
    """It refuses its own samples."""

    sample_requests: ClassVar[list[bytes | tuple[Any, ...]]] = [b"steal"]
