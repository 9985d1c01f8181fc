"""The committed log of one history, with the state after each entry."""

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass
from math import inf
from operator import attrgetter
from typing import Any

from raftsim.bughunt.agent_swarm.oracle.replay import Document, Key, Replay, State
from raftsim.raft.config import Config
from raftsim.raft.log import COMMAND, NOOP, Entry


@dataclass(frozen=True, slots=True, eq=False)
class Version:
    """A committed entry and the state after it. `visible_index` is the index that clients see."""

    ledger: Ledger
    index: int
    visible_index: int
    entry: Entry
    committed_at: float
    state: State
    config: Config
    config_index: int = 0
    result: Any = None
    changed_key: Key | None = None
    replaces_state: bool = False

    @property
    def previous(self) -> Version:
        return self.ledger.versions[max(0, self.index - 1)]

    @property
    def is_inherited(self) -> bool:
        """Whether the entry was on a survivor's disk. It may not have been committed before the recovery."""
        return self.entry.term not in self.ledger.terms

    @property
    def is_command(self) -> bool:
        return self.entry.kind == COMMAND

    @property
    def is_restore(self) -> bool:
        """A recovery's command also replaces the state, but only with new indexes."""
        return self.replaces_state and not self.is_command

    def get(self, key: Key) -> Document:
        """Return a variable, or {} if it doesn't exist."""
        return self.state.variables.get(key, {})

    def __str__(self) -> str:
        return f"entry {self.index} of history {self.ledger.history_id}"


class Ledger:
    """`versions` is indexed like the log, and starts with the empty state.

    `parent` is the history that this one was recovered from, and `terms` has the terms of this history's own leaders.
    """

    def __init__(self, history_id: str) -> None:
        self.history_id = history_id
        self.parent: Ledger | None = None
        self.terms: set[int] = set()
        self.versions = [Version(self, 0, 0, Entry(0, NOOP), -inf, State(), Config())]
        self._replay = Replay()

    @property
    def latest(self) -> Version:
        return self.versions[-1]

    def at(self, time: float) -> Version:
        """Return the last version that was committed before `time`."""
        return self.versions[bisect_left(self.versions, time, key=attrgetter("committed_at")) - 1]

    def lineage(self) -> Iterator[Ledger]:
        """Yield this ledger and then its ancestors."""
        yield self
        if self.parent is not None:
            yield from self.parent.lineage()

    def commit(self, entry: Entry, now: float) -> None:
        index = len(self.versions)
        replay = self._replay
        result = replay.apply(index, entry)
        config, config_index = self.latest.config, self.latest.config_index
        if isinstance(entry.data, Config):
            config, config_index = entry.data, index
        version = Version(
            ledger=self,
            index=index,
            visible_index=index + replay.index_offset,
            entry=entry,
            committed_at=now,
            state=replay.state,
            config=config,
            config_index=config_index,
            result=result,
            changed_key=replay.changed_key,
            replaces_state=replay.was_replaced,
        )
        self.versions.append(version)
