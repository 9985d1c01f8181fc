"""The equivalent ways in which HTTP clients send the same request."""

from dataclasses import dataclass
from io import BytesIO
from random import Random
from typing import Any, Final, Self

_OPTION_PROBABILITY: Final = 0.2


@dataclass(frozen=True, slots=True)
class Style:
    encoding: str = "identity"
    uses_bearer: bool = False
    closes_connection: bool = False
    sends_chunks: bool = False
    expects_continue: bool = False

    @classmethod
    def draw(cls, rng: Random) -> Self:
        return cls(
            encoding=rng.choice(["identity", "identity", "gzip", "deflate"]),
            uses_bearer=rng.random() < _OPTION_PROBABILITY,
            closes_connection=rng.random() < _OPTION_PROBABILITY,
            sends_chunks=rng.random() < _OPTION_PROBABILITY,
            expects_continue=rng.random() < _OPTION_PROBABILITY,
        )

    def options(self, token: str, body: bytes | None) -> dict[str, Any]:
        """Return the keyword arguments for an aiohttp request."""
        headers = {"Accept-Encoding": self.encoding}
        if token and self.uses_bearer:
            headers["Authorization"] = f"Bearer {token}"
        elif token:
            headers["X-Nomad-Token"] = token
        if self.closes_connection:
            headers["Connection"] = "close"
        if body is None:
            return {"headers": headers}
        # aiohttp treats `chunked=False` differently from None.
        chunked = self.sends_chunks or None
        return {"headers": headers, "data": BytesIO(body), "chunked": chunked, "expect100": self.expects_continue}
