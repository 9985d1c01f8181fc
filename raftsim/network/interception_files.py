"""The faults that are aimed at single HTTP requests of live servers, as files in a directory that they all share.

A fault must strike once in the whole cluster, whichever server gets the request, and even if that server is then
killed. Only one process can create a given file, so the servers use empty files to count the requests together.
"""

import json
from collections.abc import Collection
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final, Literal

_STRUCK: Final = "struck"


@dataclass(frozen=True, slots=True)
class Aim:
    """The message that's `held` waits for `delay_s`, or until the fault is disarmed if that's None.

    With `resets`, its connection is reset instead.
    """

    method: str
    path: str
    nth: int
    fault: str
    description: str
    held: Literal["request", "response"]
    resets: bool
    delay_s: float | None


class InterceptionFiles:
    """Faults are identified by number."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._armed = directory / "armed"

    def arm(self, aim: Aim) -> int:
        self._armed.mkdir(parents=True, exist_ok=True)
        number = sum(path.name.isdigit() for path in self.directory.iterdir()) + 1
        self._marks(number).mkdir()
        draft = self._marks(number) / "draft"
        draft.write_text(json.dumps(asdict(aim)), encoding="utf-8")
        draft.replace(self._armed / str(number))  # A server may be reading the directory.
        return number

    def disarm(self, but: Collection[int] = ()) -> None:
        for number in self._numbers():
            if number not in but:
                (self._armed / str(number)).unlink(missing_ok=True)

    def is_armed(self, number: int) -> bool:
        return (self._armed / str(number)).exists()

    def has_struck(self, number: int) -> bool:
        return (self._marks(number) / _STRUCK).exists()

    def waiting(self) -> dict[int, Aim]:
        """Return the armed faults that haven't struck, oldest first."""
        aims = {}
        for number in self._numbers():
            if not self.has_struck(number):
                with suppress(FileNotFoundError):  # It has just been disarmed.
                    aims[number] = Aim(**json.loads((self._armed / str(number)).read_bytes()))
        return aims

    def take(self, method: str, path: str) -> tuple[int, Aim] | None:
        """Count a request, and return the fault that strikes it, if there is one."""
        matching = {number: aim for number, aim in self.waiting().items() if (aim.method, aim.path) == (method, path)}
        due = [number for number, aim in matching.items() if not self._lets_pass(number, aim)]
        return next(((number, matching[number]) for number in due if self._mark(number, _STRUCK)), None)

    def _lets_pass(self, number: int, aim: Aim) -> bool:
        return any(self._mark(number, str(count)) for count in range(1, aim.nth))

    def _mark(self, number: int, name: str) -> bool:
        """Create a file, and return whether this call was the first to do so."""
        try:
            (self._marks(number) / name).touch(exist_ok=False)
        except FileExistsError:
            return False
        return True

    def _marks(self, number: int) -> Path:
        return self.directory / str(number)

    def _numbers(self) -> list[int]:
        return sorted(int(path.name) for path in self._armed.glob("*") if path.name.isdigit())
