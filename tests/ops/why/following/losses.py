"""Checks destructive steps and surviving writes against the simulator's disks and its record of committed entries."""

import re
from collections.abc import Iterable

from raftsim.bughunt.agent_swarm.oracle.truth import Truth
from raftsim.bughunt.agent_swarm.stored_logs import StoredLog, can_elect, logs_by_history
from raftsim.raft.config import Config
from raftsim.server.last_write import is_leaders_own
from raftsim.server.membership_planner import REQUESTED

Write = tuple[int, int, object]  # a committed entry's index, term, and command


class Losses:
    """Every committed write that a usable disk holds must survive, unless a step has announced its loss."""

    def __init__(self, truth: Truth) -> None:
        self._truth = truth
        self._world = truth.world
        self.unusable: set[str] = set()  # servers that refuse to start from their disks
        self._owed: set[Write] = set()

    def remember(self, names: Iterable[str]) -> None:
        self._owed |= self._writes_on(names)

    def check(self) -> None:
        lost = self._owed - self._writes_on(self._world.names)
        assert not lost, f"the writes at {sorted(index for index, _, _ in lost)} were lost without notice"

    def check_served_by(self, leader: str) -> None:
        lost = self._owed - self._writes_on([leader])
        assert not lost, f"the repaired cluster lacks the writes at {sorted(index for index, _, _ in lost)}"

    def announce(self, condition: str) -> None:
        """Give up the other histories that a step's condition lists."""
        for holders, end, grows in re.findall(r"the separate history on (.*?) \(up to index (\d+)(, and)?", condition):
            names = re.findall(r"\bn\d+\b", holders)
            kept = re.search(r"(?:keep|writes that) (n\d+)", condition)[1]
            assert set(names).isdisjoint(log.name for log in self._history_of(kept)), f"not separate: {condition}"
            kept_names = [log.name for log in self._history_of(kept)]
            has_more_writes = self._writes_on(names) > self._writes_on(kept_names)
            # A recovery's removals are worth keeping too. A later recovery of that history gave them up on purpose.
            kept_ledger = self._ledger_of(kept)
            descends = any(kept_ledger in ledger.lineage() for name in names if (ledger := self._ledger_of(name)))
            is_protected = kept_ledger and kept_ledger.parent and not descends
            undoes_removal = is_protected and self._removals_on(kept_names) - self._removals_on(names)
            assert undoes_removal or not has_more_writes, f"a needless loss: {names} have every write"
            later = sorted(index for index, _, _ in self._writes_on(names) if index > int(end))
            assert grows or not later, f"an understated loss: {names} have accepted the writes at {later} since"
            self.give_up(names, kept)

    def give_up(self, names: Iterable[str], kept: str) -> None:
        self._owed -= self._writes_on(names) - self._writes_on([kept])

    def check_recovery(self, survivor: str, condition: str, reachable: Iterable[str]) -> None:
        usable = set(reachable) - self.unusable
        logs = [log for log in self._history_of(survivor) if log.name in usable]
        assert not can_elect(logs), f"a needless recovery: {[log.name for log in logs]} can elect a leader"
        [own] = [log for log in logs if log.name == survivor]
        assert own.end == logs[0].end, f"{logs[0].name} has a newer log than {survivor}"
        assert f"writes that {survivor} doesn't have (its log ends at index {own.end[1]})" in condition
        self.give_up(self.unusable, survivor)

    def _history_of(self, name: str) -> list[StoredLog]:
        histories = logs_by_history(self._world, self._world.names)
        return next((logs for logs in histories if any(log.name == name for log in logs)), [])

    def _ledger_of(self, name: str):
        logs = self._history_of(name)
        return self._truth.ledgers.get(logs[0].identity.known_history.id) if logs else None

    def _writes_on(self, names: Iterable[str]) -> set[Write]:
        return {(at, entry.term, entry.data) for at, entry in self._entries_on(names) if _is_write(entry.data)}

    def _removals_on(self, names: Iterable[str]) -> set[str]:
        """Return the servers that one history has removed on request, and hasn't added back."""
        configs = {at: entry.data for at, entry in self._entries_on(names) if isinstance(entry.data, Config)}
        config = configs[max(configs)] if configs else Config()
        return {removal.id for removal in config.removed if removal.cause == REQUESTED}.difference(config.members())

    def _entries_on(self, names: Iterable[str]):
        """Yield the committed entries in these servers' logs and snapshots, with their indexes."""
        for log in (log for logs in logs_by_history(self._world, names) for log in logs):
            ledger = self._truth.ledgers.get(log.identity.known_history.id)
            # A recovered history has no commits until it has had a leader.
            versions = next((one.versions for one in ledger.lineage() if one.latest.index), []) if ledger else []
            term, index = log.end
            yield from ((one.index, one.entry) for one in versions[1 : index + 1] if one.entry.term <= term)


def _is_write(data: bytes | Config) -> bool:
    return isinstance(data, bytes) and bool(data) and not is_leaders_own(data)
