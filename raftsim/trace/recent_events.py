"""Retain a running cluster's recent events for web UI clients, which read them from other threads.

Events are stored in chapters. Each chapter starts with a checkpoint of the cluster state, expressed as events. The
oldest chapter can therefore be dropped, and a client that connects later still receives a self-contained trace.
"""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.trace.event_json import compact
from raftsim.trace.file import Footer, Header

RETENTION_S: Final = 300.0  # minimum retention, in cluster time; the web UI also discards older events
MAX_BYTES: Final = 64 << 20  # total size of the encoded events
CHAPTER_S: Final = 30.0
CHAPTER_BYTES: Final = 4 << 20
BATCH_EVENTS: Final = 1000  # events per batch

StoredEvent = tuple[int, int | None, str]  # (event number, number of its cause, the rest of its line)


@dataclass(slots=True)
class Chapter:
    """A span of consecutive events.

    `checkpoint` is the state at the start of the chapter, expressed as events. `before` is the number of the last event
    that precedes the chapter.
    """

    start_s: float
    checkpoint: list[str]
    before: int
    size: int  # in characters
    events: list[StoredEvent] = field(default_factory=list)
    next: Chapter | None = None  # set once this chapter is complete

    def lines(self, events: Iterable[StoredEvent]) -> list[str]:
        """Format events from this or a later chapter, renumbered for a trace that starts with this chapter."""
        offset = len(self.checkpoint) - self.before
        return [
            _line(seq + offset, cause + offset if cause is not None and cause > self.before else None, rest)
            for seq, cause, rest in events
        ]


class RecentEvents:
    """A buffer of recent events. Call `add` with every event, and call `turn` periodically between events.

    `so_far` returns the current state as events encoded by `encode_unnumbered`. `judged` returns the time at which each
    invariant was first checked.
    """

    def __init__(
        self, header: Header, so_far: Callable[[], Iterable[str]], judged: Callable[[], Mapping[str, float]] = dict
    ) -> None:
        self._header = header
        self._so_far = so_far
        self._judged = judged
        self.count = 0  # total number of events added
        self._now_s = 0.0
        self._followers: set[object] = set()  # modified by multiple threads
        self._closed = False
        self._ending: tuple[str, str] | None = None
        self._newest = Chapter(start_s=0.0, checkpoint=[], before=0, size=0)
        self._kept = deque([self._newest])

    def add(self, time: float, cause: int | None, event: str) -> None:
        """Store the next event, given its time, the number of its cause, and its encoding from `encode_unnumbered`."""
        self.count += 1
        self._now_s = time
        self._newest.size += len(event)
        self._newest.events.append((self.count, cause, event))

    @property
    def followed(self) -> bool:
        """Whether any client is following the events."""
        return bool(self._followers)

    @property
    def ended(self) -> bool:
        """Whether the trace has ended."""
        return self._ending is not None

    def end(self, verdict: str, reason: str) -> None:
        """End the trace. Later events are ignored."""
        self._ending = verdict, reason

    def close(self) -> None:
        """Stop all generators returned by `follow`."""
        self._closed = True

    def turn(self) -> None:
        """Start a new chapter if the current one is full, and drop chapters that exceed the age or size limit."""
        if self._newest.size < CHAPTER_BYTES and self._now_s - self._newest.start_s < CHAPTER_S:
            return
        state = [*self._so_far()]
        chapter = Chapter(start_s=self._now_s, checkpoint=state, before=self.count, size=sum(map(len, state)))
        self._newest.next = chapter
        self._newest = chapter
        self._kept.append(chapter)
        while len(self._kept) > 1 and (
            self._kept[1].start_s <= self._now_s - RETENTION_S
            or sum(retained.size for retained in self._kept) > MAX_BYTES
        ):
            self._kept.popleft()

    def follow(self) -> Generator[list[str]]:
        """Yield batches of trace lines, starting with the header. A batch is empty if there's nothing new."""
        follower = object()
        self._followers.add(follower)
        try:
            yield from self._lines()
        finally:
            self._followers.discard(follower)

    def _lines(self) -> Generator[list[str]]:
        chapter = first = self._kept[0]
        position = 0
        opening = self._opening(first)
        count = len(opening) - 1
        while True:
            ending = self._ending
            next_chapter = chapter.next  # Read `next` first. If it's set, the events read below are complete.
            events = chapter.events[position : position + BATCH_EVENTS]
            position += len(events)
            if not events and next_chapter is not None:
                chapter = next_chapter
                position = 0
                continue
            yield [*opening, *first.lines(events)]
            opening = []
            count += len(events)
            if len(events) < BATCH_EVENTS:
                if ending is not None:
                    yield [self._end(count, *ending)]
                    break
                if self._closed:
                    return
        while not self._closed:
            yield []

    def recorded(self) -> Generator[list[str]]:
        """Yield a complete trace of the currently retained events."""
        chapters = tuple(self._kept)
        lines = [line for chapter in chapters for line in chapters[0].lines(list(chapter.events))]
        opening = self._opening(chapters[0])
        yield opening
        yield lines
        yield [self._end(len(opening) - 1 + len(lines), *(self._ending or ("stopped", "")))]

    def _opening(self, chapter: Chapter) -> list[str]:
        return [self._header.line(), *(_line(seq, None, rest) for seq, rest in enumerate(chapter.checkpoint, 1))]

    def _end(self, events: int, verdict: str, reason: str) -> str:
        return Footer(events, "", verdict, reason, {**self._judged()}).line()


def encode_unnumbered(time: float, node: str, kind: str, fields: Any) -> str:
    """Encode an event for storage, without the sequence numbers, which depend on where the trace starts."""
    return compact({"time": time, "node": node, "kind": kind, "fields": fields})[1:]


def _line(seq: int, cause: int | None, rest: str) -> str:
    return f'{{"seq":{seq},"cause":{"null" if cause is None else cause},{rest}'
