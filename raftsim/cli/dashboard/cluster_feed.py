"""Keeps the dashboard's view of the cluster current, whoever changes the cluster."""

import threading
import time
from collections.abc import Callable
from dataclasses import replace
from itertools import takewhile
from typing import Final, NamedTuple, Self

from raftsim.cli.dashboard.cluster_view import ClusterView, build_view
from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.local_cluster.status_changes import Change
from raftsim.local_cluster.supervise import watch_changes
from raftsim.ops.why.monitor import Monitor
from raftsim.trace.sentences import quorum_change

MAX_EVENTS: Final = 200  # Beyond this, the oldest events are dropped.
_PRE_VOTE_LABELS: Final = ("PRE-CANDIDATE", "FOLLOWER")  # a server that loses a pre-vote alternates between these
MEMBERSHIP_LABELS: Final = ("REMOVED", "ADDED", "PROMOTED", "DEMOTED")
_ROLE_MEANINGS: Final = {"PRE-CANDIDATE": "has no leader", "CANDIDATE": "asks for votes", "LEADER": "won the election"}
ROLE_LABELS: Final = ("FOLLOWER", *_ROLE_MEANINGS)
_BUSY_POLL_S: Final = 0.1
_QUIET_POLL_S: Final = 0.5


class Event(NamedTuple):
    time: float  # Unix timestamp
    change: Change


def with_event(events: tuple[Event, ...], new: Event) -> tuple[Event, ...]:
    """Append an event. A repeated pre-vote replaces the previous one, so that it can't crowd out the other events."""
    pre_votes = list(takewhile(lambda event: event.change.label in _PRE_VOTE_LABELS, reversed(events)))
    earlier = events[: len(events) - len(pre_votes)]
    different = [event for event in reversed(pre_votes) if event.change != new.change]
    return (*earlier, *different, new)[-MAX_EVENTS:]


def with_quorum(change: Change, voters_before: int, voters_after: int) -> Change:
    """Describe a committed membership change in the web UI's words. Other changes are returned as they are."""
    if change.label not in MEMBERSHIP_LABELS:
        return change
    return change._replace(detail=quorum_change(voters_before, voters_after))


def with_meaning(change: Change) -> Change:
    """Say what a new role means, for readers who don't know Raft's terms."""
    if change.label not in _ROLE_MEANINGS:
        return change
    return change._replace(detail=f"{_ROLE_MEANINGS[change.label]}, term {change.term}")


class ClusterFeed:
    """Polls the cluster and serves the requests of `raftsim cluster` in the background, inside a `with` block.

    `view` and `events` are immutable values that get replaced, so any thread can read them without a lock.
    """

    def __init__(self, attachment: Attachment, merged_events: MergedEvents) -> None:
        self._attachment = attachment
        self._cluster = cluster = attachment.cluster
        self._news = merged_events.news
        # A tied cluster has just started, so its first election is still news.
        self._watcher = watch_changes(cluster, merged_events, [] if cluster.is_tied else cluster.status())
        self._monitor = Monitor(cluster)
        self._lock = threading.RLock()
        self._stopped = threading.Event()
        self._error: Exception | None = None
        self.events: tuple[Event, ...] = ()
        self.view = self._observe(None)

    def __enter__(self) -> Self:
        self._monitor.__enter__()
        # A restart can take many seconds, so it must not share a thread with the polling.
        self.in_background(self._poll)
        if self._cluster.is_tied:
            self.in_background(self._serve_requests)
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._monitor.__exit__()

    def in_background(self, function: Callable[[], None]) -> None:
        """Call `function` in a new thread. If it raises an exception, so does `check`."""

        def run() -> None:
            try:
                function()
            except Exception as error:  # noqa: BLE001 - the main thread raises it
                self._error = self._error or error

        threading.Thread(target=run, daemon=True).start()

    def check(self) -> None:
        """Raise any exception from a background thread, so that a frozen view is never shown as if it were live."""
        if self._error is not None:
            raise self._error

    def refresh(self) -> ClusterView:
        """Query the servers and return the new view. This can take seconds if a server hangs."""
        with self._lock:
            self.view = self._observe(self.view)
            return self.view

    def add_events(self, *changes: Change) -> None:
        with self._lock:
            for change in changes:
                self.events = with_event(self.events, Event(time.time(), change))

    def _observe(self, previous: ClusterView | None) -> ClusterView:
        self._attachment.catch_up()
        watcher = self._watcher
        voters_before = sum(member.voter for member in watcher.members)
        changes = watcher.changes()
        voters_after = sum(member.voter for member in watcher.members)
        self.add_events(*(with_meaning(with_quorum(change, voters_before, voters_after)) for change in changes))
        plans, faults = self._cluster.plan.nodes, faults_in_effect(self._cluster)
        view = build_view(plans, watcher.statuses, watcher.members, watcher.link_faults, faults, previous)
        return replace(view, verdict=self._monitor.latest())

    def _poll(self) -> None:
        while not self._stopped.wait(_BUSY_POLL_S):
            self._news.clear()
            previous = self.view
            if self.refresh() == previous and not self._watcher.has_pending_roles:
                self._news.wait(_QUIET_POLL_S - _BUSY_POLL_S)

    def _serve_requests(self) -> None:
        while not self._stopped.wait(_BUSY_POLL_S):
            self._cluster.serve_requests()
        # On Linux, a server is killed when the thread that started it exits, which would prevent a graceful stop.
        threading.Event().wait()
