"""Parses and applies a live server's faults: link, disk, and clock faults, and delays in applying entries.

Faults are only available on servers that were started with `-faults`. Requests are plain data that comes from the HTTP
API or from faults.json. Each section in a request replaces that section's previous value. Times use `time.monotonic`,
which is shared by all processes on a machine, so a server can be restarted with the same faults.
"""

import errno
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from raftsim.network.clock import FaultyClock
from raftsim.network.disk_faults import DiskFaults
from raftsim.network.interception_files import InterceptionFiles
from raftsim.network.leadership_log import LeadershipLog
from raftsim.network.link_faults import Hold, LinkFaults
from raftsim.network.slow_applies import SlowApplies
from raftsim.raft.messages import Message
from raftsim.server.faults import fault_json
from raftsim.server.faults.clock_model import TRUE_CLOCK, ClockModel
from raftsim.server.faults.fault_json import expect_mapping, expect_number, expect_strings
from raftsim.server.faults.file_faults import MUTATING
from raftsim.trace.events import APPLY, DELIVER

RELEASES: Final = ("deliver", "drop", "duplicate")
MAX_HOLDS: Final = 100
MAX_APPLY_S: Final = 10.0  # the server is blocked for the duration
_ERRORS: Final = {name: getattr(errno, name) for name in ("EIO", "ENOSPC", "EROFS")}

PendingChange = Callable[[], object]  # a validated change that hasn't been applied yet


class Faults:
    """The faults on one server. Create it inside a running event loop.

    `acts` holds the event handlers for the server's observer.
    """

    def __init__(self) -> None:
        self.links = LinkFaults()
        self.disk = DiskFaults()
        self.clock = FaultyClock()
        self.applies = SlowApplies()
        self.acts: Final[dict[str, Callable[[Any], None]]] = {APPLY: self.applies.applied, DELIVER: self._delivered}
        self.leadership_log: LeadershipLog | None = None
        self.interceptions: InterceptionFiles | None = None
        self._messages = 0
        self._sections: dict[str, Any] = {}

    def change(self, request: Mapping[str, Any]) -> None:
        """Apply a fault request. If any section is invalid, raise ValueError without changing anything."""
        sections = expect_mapping(request, tuple(self._parsers))
        validated = [self._parsers[section](value) for section, value in sections.items()]
        for apply in validated:
            apply()
        self._sections.update((section, value) for section, value in sections.items() if section != "release")

    def active(self) -> dict[str, Any]:
        """Return the latest value of each section, and the blocked peers."""
        return {**self._sections, "blocked": sorted(self.links.blocked)}

    def record_leadership(self, log: LeadershipLog) -> None:
        """Also pass the server's events to `log`. Call this before the server starts."""
        self.leadership_log = log
        self.acts.update({kind: partial(log.observe, kind) for kind in log.kinds if kind != DELIVER})

    def report(self) -> dict[str, Any]:
        """Return the effects that the faults have had so far, as plain data."""
        links = [[*link, sign, count] for (link, sign), count in sorted(self.links.effect_count.items()) if count]
        return {
            "links": links,
            "holds": {
                name: {
                    "caught": hold.caught,
                    "held": [[number, arrival] for number, (arrival, _, _) in hold.held.items()],
                }
                for name, hold in self.links.holds.items()
            },
            "disk": {fault: count for fault, count in sorted(self.disk.effect_count.items()) if count},
            "applied_slowly": self.applies.count,
            "messages": self._messages,
        }

    # Parsers for each section of a request

    @property
    def _parsers(self) -> dict[str, Callable[[Any], PendingChange]]:
        return {
            "links": self._links,
            "holds": self._holds,
            "release": self._release,
            "disk": self._disk,
            "clock": self._clock,
            "apply_s": self._apply,
        }

    def _links(self, value: Any) -> PendingChange:
        """Parse `{"cuts": [[src, dst], ...], "clogs": [[src, dst, until], ...], "models": {peer: model}}`."""
        fields = expect_mapping(value, ("cuts", "clogs", "models"))
        cuts = frozenset(_link(pair) for pair in _lists(fields.get("cuts", []), 2))
        clogs = {_link(clog[:2]): expect_number(clog[2]) for clog in _lists(fields.get("clogs", []), 3)}
        models = {peer: fault_json.parse_model(model) for peer, model in _object(fields.get("models", {})).items()}

        def apply() -> None:
            self.links.cuts = cuts
            self.links.models = models
            self.links.set_clogs(clogs)

        return apply

    def _holds(self, value: Any) -> PendingChange:
        """Parse `{"h": {"match": {...}, "limit": 3}}`.

        Existing holds are kept if they're listed, and removed otherwise.
        """
        specs = {name: expect_mapping(spec, ("match", "limit")) for name, spec in _object(value).items()}
        if len(specs) > MAX_HOLDS:
            raise ValueError(f"too many holds (the limit is {MAX_HOLDS})")
        new_holds = {name: _hold(spec) for name, spec in specs.items()}

        def apply() -> None:
            existing = self.links.holds
            self.links.holds = {name: existing.get(name, hold) for name, hold in new_holds.items()}

        return apply

    def _release(self, value: Any) -> PendingChange:
        """Parse `{"hold": "h", "verb": "deliver", "numbers": [1, 2]}`."""
        fields = expect_mapping(value, ("hold", "verb", "numbers"))
        name = fields.get("hold")
        verb = fields.get("verb")
        numbers = fields.get("numbers")
        if name not in self.links.holds or verb not in RELEASES or not isinstance(numbers, list):
            raise ValueError(
                f"expected an existing hold, a verb ({', '.join(RELEASES)}), and a list of message numbers"
            )
        message_numbers = [int(expect_number(number)) for number in numbers]
        return lambda: self.links.release(name, verb, message_numbers)

    def _disk(self, value: Any) -> PendingChange:
        """Parse `{"sync": delay, "slow": 50, "failing": {"write": "EIO"}, "room": bytes, "stalled_until": time}`.

        `save` is another delay.
        """
        fields = expect_mapping(value, ("sync", "save", "slow", "failing", "room", "stalled_until"))
        sync = fault_json.parse_delay(fields["sync"]) if "sync" in fields else None
        save = fault_json.parse_delay(fields["save"]) if "save" in fields else None
        failing = _object(fields.get("failing", {}))
        if not failing.keys() <= set(MUTATING) or not set(expect_strings(list(failing.values()))) <= _ERRORS.keys():
            raise ValueError(f"'failing' must map operations ({', '.join(MUTATING)}) to errors ({', '.join(_ERRORS)})")
        slow = expect_number(fields.get("slow", 0))
        free_bytes = expect_number(fields["room"]) if "room" in fields else float("inf")
        stalled_until = expect_number(fields.get("stalled_until", 0))

        def apply() -> None:
            self.disk.sync = sync
            self.disk.save = save
            self.disk.slow = slow > 0
            self.disk.failing = {operation: _ERRORS[name] for operation, name in failing.items()}
            self.disk.fill(free_bytes)
            self.disk.stall(stalled_until)

        return apply

    def _clock(self, value: Any) -> PendingChange:
        """Parse `{"set_at": time, "shown": time, "rate": 1.1}`. An empty object restores the correct time."""
        fields = expect_mapping(value, ("set_at", "shown", "rate"))
        model = (
            ClockModel(*(expect_number(fields.get(key)) for key in ("set_at", "shown", "rate")))
            if fields
            else TRUE_CLOCK
        )
        return lambda: self.clock.set(model)

    def _apply(self, value: Any) -> PendingChange:
        return partial(self.applies.set_delay, expect_number(value, MAX_APPLY_S))

    # Event handlers

    def _delivered(self, message: object) -> None:
        if isinstance(message, Message):
            self._messages += 1
        if self.leadership_log is not None:
            self.leadership_log.observe(DELIVER, message)


def _hold(spec: Mapping[str, Any]) -> Hold:
    match = fault_json.parse_match(spec.get("match"))
    limit = int(expect_number(spec["limit"], 1e9)) if "limit" in spec else None
    return Hold(match, limit)


def _object(value: Any) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise ValueError("expected an object")
    return value


def _lists(value: Any, length: int) -> list[list[Any]]:
    if not isinstance(value, list) or not all(isinstance(item, list) and len(item) == length for item in value):
        raise ValueError(f"expected a list of {length}-element lists")
    return value


def _link(pair: list[Any]) -> tuple[str, str]:
    src, dst = expect_strings(pair)
    return src, dst
