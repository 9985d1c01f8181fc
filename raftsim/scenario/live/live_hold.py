"""Hold back messages on live servers. Each message is queued in the server that received it."""

from itertools import groupby

from raftsim.scenario.live.fault_state import LiveFaultState


class LiveHold:
    """Implements `Held`. `name` identifies the hold to the servers. A server loses its held messages when it exits."""

    def __init__(self, name: str, fault_state: LiveFaultState) -> None:
        self.name = name
        self.over = False
        self._fault_state = fault_state
        self._caught = 0  # set when the hold ends

    @property
    def caught(self) -> int:
        return self._caught or sum(report["caught"] for report in self._fault_state.held(self.name).values())

    @property
    def held(self) -> list[tuple[float, str, int]]:
        """The held messages, oldest first, as (arrival time, server, message number on that server)."""
        reports = self._fault_state.held(self.name)
        return sorted((since, server, number) for server, report in reports.items() for number, since in report["held"])

    def deliver(self, count: int | None = None, *, newest: bool = False) -> int:
        return self._release("deliver", count, newest=newest)

    def drop(self, count: int | None = None, *, newest: bool = False) -> int:
        return self._release("drop", count, newest=newest)

    def duplicate(self, count: int | None = None, *, newest: bool = False) -> int:
        return self._release("duplicate", count, newest=newest)

    def _release(self, verb: str, count: int | None, *, newest: bool) -> int:
        self._fault_state.refresh()
        chosen = self.held
        if count is not None:
            chosen = chosen[-count:] if newest else chosen[:count]
        for server, messages in groupby(chosen, key=lambda message: message[1]):
            numbers = [number for _, _, number in messages]
            self._fault_state.send(server, {"release": {"hold": self.name, "verb": verb, "numbers": numbers}})
        if count is None and verb != "duplicate":
            self._end()
        return len(chosen)

    def _end(self) -> None:
        """End the hold on all servers."""
        self._caught = self.caught
        self.over = True
        for desired in self._fault_state.desired.values():
            desired.holds.pop(self.name, None)
        self._fault_state.push(self._fault_state.desired, "holds")
