"""A request appends at most one entry, and a refused request appends none."""

from collections import defaultdict
from dataclasses import dataclass
from typing import ClassVar

from raftsim.server.requests import REFUSED, Command, Outcome, RestoreStep
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import EXACTLY_ONCE, NO_EFFECT
from raftsim.storm.promises.received import Promises, Received, Report, quoted_command
from raftsim.trace.command_text import as_sent
from raftsim.trace.events import WRITE, Event


@dataclass(slots=True)
class _Tally:
    """What happened to one command. Clients may send the same bytes several times."""

    sent: int = 0
    refused: int = 0
    refused_by: str = ""
    entries: tuple[tuple[int, int], ...] = ()  # as (index, term)


class Proposals(Promises):
    """Entries count as soon as they're appended, because only luck keeps such an entry from being committed."""

    request_types: ClassVar[tuple[type, ...]] = (Command, RestoreStep)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._tallies: defaultdict[bytes, _Tally] = defaultdict(_Tally)
        self._last_indexes: dict[int, int] = {}  # of the entries that each term's leader has appended
        world.listeners[WRITE].append(self._on_write)

    def on_request(self, received: Received) -> None:
        if not received.is_relayed:
            self._tallies[_data(received)].sent += 1

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        if outcome.kind == REFUSED and not received.is_relayed:
            tally = self._tallies[_data(received)]
            tally.refused += 1
            tally.refused_by = received.server
            self._check(received.server, _data(received), tally)

    def _on_write(self, event: Event) -> None:
        write = event.subject
        for index, entry in enumerate(write.entries, write.first_index):
            if index <= self._last_indexes.get(entry.term, 0):
                continue
            self._last_indexes[entry.term] = index
            if type(entry.data) is bytes and (tally := self._tallies.get(data := as_sent(entry.data))):
                tally.entries += ((index, entry.term),)
                self._check(event.node, data, tally)

    def _check(self, server: str, data: bytes, tally: _Tally) -> None:
        if len(tally.entries) <= tally.sent - tally.refused:
            return
        places = " and ".join(f"index {index} (term {term})" for index, term in tally.entries[-2:])
        if len(tally.entries) > tally.sent:
            times = "once" if tally.sent == 1 else f"{tally.sent} times"
            problem = f"appended {quoted_command(data)} again, although it was only requested {times}"
            self._report(EXACTLY_ONCE, server, f"{problem}. It's at {places}")
        else:
            problem = f"refused {quoted_command(data)}, but a leader appended it at {places}"
            self._report(NO_EFFECT, tally.refused_by, problem)


def _data(received: Received) -> bytes:
    assert isinstance(received.request, (Command, RestoreStep))
    return as_sent(received.request.data)
