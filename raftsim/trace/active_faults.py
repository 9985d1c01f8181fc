"""Track which faults are active at each point in a trace."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

ONE_OFF_FAULTS: Final = frozenset({"misdirected write", "power cut", "rot"})  # disk faults that have no duration
# How many leading fields identify each kind of lasting fault.
_IDENTITY_FIELDS: Final = {"cut": 3, "link": 3, "clog": 3, "disk": 3, "slow apply": 2}


class ActiveFaults:
    """The set of active faults. Call `note` with the time and fields of every `fault` event.

    The web UI implements the same logic in `active_faults.js`.
    """

    def __init__(self) -> None:
        # Maps a fault's identifying fields to its start time and remaining fields.
        self._faults: dict[tuple[str, ...], tuple[float, tuple[str, ...]]] = {}

    def note(self, time: float, words: Sequence[str]) -> None:
        match tuple(words):
            case "heal", *_:
                self._forget("cut")
            case ("disk", server, "mend") | ("wipe" | "stale data", server):
                self._forget("disk", server)
            case "link", *_, "None":
                self._forget(*words[:-1])
            case "slow apply", server, apply_s if float(apply_s) == 0:
                self._forget("slow apply", server)
            case "disk", _, fault, *_ if fault in ONE_OFF_FAULTS:
                pass
            case "clock", server, rate, jump_s:
                ahead_s = self._ahead_s(server, time) + float(jump_s)
                self._faults["clock", server] = time, (rate, str(ahead_s))
            case "disk", server, "fail", operation, error:
                self._faults["disk", server, "fail", operation] = time, (error,)
            case verb, *_ if verb in _IDENTITY_FIELDS:
                count = _IDENTITY_FIELDS[verb]
                self._faults[tuple(words[:count])] = time, tuple(words[count:])

    def as_events(self, time: float) -> Iterator[tuple[str, ...]]:
        """Yield the fields of the `fault` events that would recreate the faults active at `time`."""
        for identity, (since, arguments) in self._faults.items():
            if identity[0] == "clock":
                yield *identity, arguments[0], str(self._ahead_s(identity[1], time))
            elif identity[0] == "clog" or identity[2:] == ("stall",):  # these faults expire
                if (remaining_s := since + float(arguments[0]) - time) > 0:
                    yield *identity, str(remaining_s)
            else:
                yield *identity, *arguments

    def _forget(self, *prefix: str) -> None:
        self._faults = {key: fault for key, fault in self._faults.items() if key[: len(prefix)] != prefix}

    def _ahead_s(self, server: str, time: float) -> float:
        """Return how many seconds the server's clock is ahead of true time."""
        since, (rate, ahead_s) = self._faults.get(("clock", server), (time, ("1", "0")))
        return float(ahead_s) + (time - since) * (float(rate) - 1)
