"""Users that follow changes with the client's watch, with blocking queries, or with the event stream."""

import asyncio
import json
from abc import abstractmethod
from contextlib import suppress
from dataclasses import replace
from typing import Final

from raftsim.bughunt.agent_swarm.oracle.http_api import Shared
from raftsim.bughunt.agent_swarm.oracle.http_checks import expect_status, parsing
from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.replay import Document, Key, describe, key_of, without
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.results import RETRIES, WATCHES
from raftsim.bughunt.agent_swarm.oracle.truth import Call
from raftsim.bughunt.agent_swarm.oracle.user import Habits, User
from raftsim.bughunt.agent_swarm.oracle.variable_checks import Listing, check_list
from raftsim.bughunt.agent_swarm.oracle.variable_users import DATA, KEYS, as_document, has_timed_out, list_url
from raftsim.client.errors import Refused
from raftsim.client.variables import Deleted, Put
from raftsim.http.endpoints.event_stream import GAP

_NAMESPACE: Final = "default"
_LISTING: Final = Listing(_NAMESPACE, DATA)
_STREAMED_KEYS: Final = KEYS[:2]
_FUTURE_INDEX: Final = 1 << 60
_FINAL_WAIT_S: Final = 300.0  # so long that a missed wakeup stalls the watcher


class Watcher(User):
    """A user that's stalled until it has seen the latest state."""

    _interruption: asyncio.Timeout | None = None

    @abstractmethod
    async def watch(self) -> None: ...

    def must_restart(self) -> bool:
        """Return whether the current watch isn't guaranteed to recover. An HTTP connection may be silently dead."""
        return True

    async def act(self) -> None:
        if self.is_finishing:  # The final wait is too long to spend on an address that a server has left.
            await self.api.reconnect()
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as self._interruption:
                await self.watch()
        self._interruption = None

    def next_pause_s(self) -> float | None:
        return 0.5 if self.is_finishing else super().next_pause_s()

    def finish(self) -> None:
        super().finish()
        if self._interruption is not None and not self._interruption.expired() and self.must_restart():
            self._interruption.reschedule(0)


class ClientWatcher(Watcher):
    def __init__(self, name: str, habits: Habits, shared: Shared) -> None:
        super().__init__(name, habits, shared)
        self._seen: dict[Key, Document] = {}
        self._indexes: dict[Key, int] = {}  # the highest so far, including those of deleted variables

    async def watch(self) -> None:
        self._call = Call(self.name, f"watch {DATA}", self.world.now)
        self._addresses = set(self.rpc_addresses())
        self._seen.clear()
        self._indexes.clear()
        resumed_at = self.world.now
        async with self.new_client() as client:
            try:
                async for change in client.watch(DATA):
                    self._check(change)
                    if not self.is_finishing:
                        await asyncio.sleep(self.rng.choice([0, self.habits.interval_s]))
                    resumed_at = self.world.now
            except Refused as error:
                self.last_result = f"{self._call} raised {error!r}"
                if not has_timed_out(self, resumed_at):
                    self.truth.fail(RETRIES, self._call, f"raised {error!r} before its timeout")

    def must_restart(self) -> bool:
        return self._addresses.isdisjoint(self.rpc_addresses())

    def is_stalled(self, _since_s: float) -> bool:
        return self._seen != self.truth.latest.state.under(_NAMESPACE, DATA)

    def _spans_histories(self) -> bool:
        """Return whether the watch may have seen two histories, whose indexes can't be compared."""
        return len(self.truth.histories(self._call)) > 1

    def _check(self, change: Put | Deleted) -> None:
        self.truth.results.count("watch event")
        if isinstance(change, Put):
            variable = as_document(change.variable)
            key = key_of(variable)
        else:
            variable = {}
            key = Key(change.namespace, change.path)
        previous = self._seen.pop(key, {})
        spans_histories = self._spans_histories()
        last_index = -1 if spans_histories else self._indexes.get(key, 0)

        def matches(version: Version) -> bool:
            return version.get(key) == variable and variable.get("ModifyIndex", version.visible_index) > last_index

        result = f"yielded {describe(variable)} for {key}"
        self.last_result = f"{self._call} {result}"
        is_repeated = variable == previous and not spans_histories
        if is_repeated or not self.truth.find(replace(self._call, stale=spans_histories), matches):
            self.truth.fail(WATCHES, self._call, f"{result}, which isn't a committed state after index {last_index}")
        if variable:
            self._seen[key] = variable
            self._indexes[key] = variable["ModifyIndex"]


class BlockingReader(Watcher):
    _index = 0
    _page: list[Document] | None = None

    async def watch(self) -> None:
        index = self._index
        wait_s = self.rng.choice([0.2, 1, 8])
        if self.is_finishing:
            wait_s = 0.2 if index == _FUTURE_INDEX else _FINAL_WAIT_S
        url = f"{list_url(_LISTING)}&index={index}&wait={wait_s}s{self.rng.choice(['', '&stale'])}"
        reply = await self.send("GET", url, timeout_s=wait_s + self.timeout_s)
        if not expect_status(self.truth, reply, 200):
            return
        with parsing(self.truth, reply):
            check_list(self.truth, reply.call, _LISTING, reply.json(), reply.index)
            if reply.index <= index and self.truth.longest_reading(self.world.now - reply.call.sent_at) < wait_s:
                self.truth.fail(WATCHES, reply.call, f"returned index {reply.index} before its wait expired")
            self._index = reply.index
            self._page = reply.json()
            self.succeed(reply.call)

    def next_pause_s(self) -> float | None:
        return self.rng.choice([0.01, super().next_pause_s()])  # Sometimes the next change comes between queries.

    def finish(self) -> None:
        super().finish()
        self._index = _FUTURE_INDEX  # The next query only returns if its wait expires.
        self._page = None

    def is_stalled(self, _since_s: float) -> bool:
        return (self._page, "") != _LISTING.page(self.truth.latest.state)


class StreamReader(Watcher):
    """Resumes each stream at the last index that it received."""

    _index = 0
    _last: Version | None = None  # the current stream's last event
    _opened_at = 0.0
    _gap_index = 0  # the end of the gap that the current stream has reported

    async def watch(self) -> None:
        self._last = None
        self._gap_index = 0
        topics = "".join(f"&topic=Variable:{key.path}" for key in _STREAMED_KEYS)
        timeout_s = _FINAL_WAIT_S if self.is_finishing else self.rng.choice([3, 10, 40])
        url = f"/v1/event/stream?index={self._index}{topics}"
        expect_status(self.truth, await self.send("GET", url, timeout_s=timeout_s, on_line=self._on_line), 200)

    def is_stalled(self, since_s: float) -> bool:
        ledger = self.truth.latest.ledger
        first = max(ledger.at(self._opened_at).index, 0 if self._last is None else self._last.index) + 1
        return super().is_stalled(since_s) or any(map(_stream_line, ledger.versions[first:]))

    def _on_line(self, reply: Reply, line: bytes) -> None:
        if self.succeeded_at < reply.call.sent_at:
            self.succeed(reply.call)
            self._opened_at = self.world.now
        with parsing(self.truth, reply):
            if document := json.loads(line):
                self._check(reply.call, document)

    def _check(self, call: Call, document: Document) -> None:
        self.truth.results.count("stream event")
        index = document["Index"]
        if document["Events"][0]["Topic"] == GAP:
            if self._last is not None or not 0 < self._index <= index:
                self.truth.fail(WATCHES, call, f"reported a gap in the wrong place: {document}")
            self._gap_index = index
            return
        committed = (version for ledger in self.truth.histories(call) for version in reversed(ledger.versions))
        at_index = (version for version in committed if version.visible_index == index)
        version = next((version for version in at_index if _stream_line(version) == document), None)
        if version is None:
            self.truth.fail(WATCHES, call, f"streamed an event that doesn't match a committed change: {document}")
        elif self._last is not None and version.index <= self._last.index:
            self.truth.fail(WATCHES, call, f"streamed index {index} after index {self._index}")
        elif skipped := self._skipped_before(call, version):
            self.truth.fail(WATCHES, call, f"streamed index {index}, but skipped index {skipped.visible_index}")
        self._last = version
        self._index = index

    def _skipped_before(self, call: Call, version: Version) -> Version | None:
        versions = version.ledger.versions
        if self._last is not None:
            between = versions[self._last.index + 1 : version.index]
            return next((other for other in between if other.replaces_state or _stream_line(other)), None)
        # A new stream starts with what the server has, which is nothing from before its last snapshot or restore.
        snapshot_index = 0 if self._index else max(run.restored_index for run in self.truth.receivers(call))
        for other in reversed(versions[snapshot_index + 1 : version.index]):
            if other.visible_index < max(self._index, self._gap_index + 1) or (
                other.replaces_state and not self._index
            ):
                break
            if other.replaces_state or _stream_line(other):
                return other
        return None


def _stream_line(version: Version) -> Document | None:
    """Return the line that a StreamReader should receive for a version, if any."""
    key = version.changed_key
    if key is None or key not in _STREAMED_KEYS:
        return None
    metadata = without(version.get(key) or version.previous.get(key), "Items")
    event = {
        "FilterKeys": None,
        "Index": version.visible_index,
        "Key": key.path,
        "Namespace": key.namespace,
        "Payload": {"Deleted": not version.get(key), "Metadata": metadata},
        "Topic": "Variable",
        "Type": "VariableUpdated",
    }
    return {"Events": [event], "Index": version.visible_index}
