"""The state of an `intercept` step in a simulation. `RequestFaults` applies its fault."""

from dataclasses import dataclass
from typing import Protocol
from urllib.parse import unquote

from raftsim.faults.interception import Intercept


class Started(Protocol):
    has_struck: bool

    def end(self) -> None: ...


@dataclass(eq=False)
class Interception:
    """`strike` is None until a request has been chosen."""

    aim: Intercept
    matches: int = 0
    strike: Started | None = None

    def has_struck(self) -> bool:
        return self.strike is not None and self.strike.has_struck

    def count(self, method: str, path: str) -> bool:
        """Count a request if it matches, and return whether the fault is due at it."""
        if self.strike is not None or (method, unquote(path)) != (self.aim.method, self.aim.path):
            return False
        self.matches += 1
        return self.matches >= self.aim.nth
