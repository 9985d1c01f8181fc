"""Runs actions in background threads, so that the dashboard stays responsive while they wait for a server."""

import threading
from collections import Counter
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from raftsim.cli.dashboard.actions import Action, Actions, NotApplicable
from raftsim.cli.dashboard.cluster_feed import ClusterFeed
from raftsim.cli.dashboard.keyboard import Key
from raftsim.cli.dashboard.shell_commands import Command
from raftsim.local_cluster.api_requests import Outcome
from raftsim.local_cluster.status_changes import Change

MAX_PENDING_WRITES: Final = 16  # every other key runs one action at a time for each selection


@dataclass(frozen=True, slots=True)
class Report:
    """The response to a key. Without an `outcome`, it's an action in progress if it has a `command`, or else a note."""

    message: str
    command: Command = ()
    outcome: Outcome | None = None


class ActionRunner:
    """`report` describes the most recent key, and `succeeded` holds the keys that have worked at least once."""

    def __init__(self, actions: Actions, feed: ClusterFeed) -> None:
        self._actions = actions
        self._feed = feed
        self._lock = threading.Lock()
        self._pending: Counter[tuple[Key, str]] = Counter()
        self._latest = 0  # the number of the most recent action
        self.report: Report | None = None
        self.succeeded: frozenset[Key] = frozenset()

    def start(self, key: Key, cursor: str) -> None:
        """Start the action for a key, and return immediately. `cursor` is the selected server's name, if any."""
        with self._lock:
            if self._is_busy(key, cursor):
                self.report = Report(f"Still waiting for the outcome of the previous {key.label}.")
                return
            self._pending[key, cursor] += 1
            self._latest += 1
            self._feed.in_background(partial(self._run, key, cursor, self._latest))

    def is_restarting(self) -> bool:
        with self._lock:
            return any(key is Key.RESTART for key, _ in self._pending.elements())

    def note(self, message: str) -> None:
        with self._lock:
            self.report = Report(message)

    def _is_busy(self, key: Key, cursor: str) -> bool:
        cursors = [selected for pending_key, selected in self._pending.elements() if pending_key is key]
        return len(cursors) >= MAX_PENDING_WRITES if key is Key.WRITE else cursor in cursors

    def _run(self, key: Key, cursor: str, number: int) -> None:
        try:
            action = self._actions.prepare(key, replace(self._feed.refresh(), cursor=cursor))
        except NotApplicable as reason:
            report = Report(str(reason), outcome=reason.outcome)
        else:
            with self._lock:
                self._show(number, Report(action.title, action.command))
            report = self._perform(key, action)
        with self._lock:
            self._pending[key, cursor] -= 1
            if report.outcome is Outcome.OK:
                self.succeeded |= {key}
            self._show(number, report)

    def _perform(self, key: Key, action: Action) -> Report:
        outcome, message = action.perform()
        if outcome is not Outcome.OK:
            message = f"{action.title}: {message}"
        # A later key may replace this report, so the events also get any result that isn't visible as a change.
        if outcome is not Outcome.OK or key is Key.WRITE:
            self._feed.add_events(Change("", outcome.upper(), message))
        self._feed.refresh()  # so that the servers never contradict the report
        return Report(message, action.command, outcome)

    def _show(self, number: int, report: Report) -> None:
        if number == self._latest:
            self.report = report
