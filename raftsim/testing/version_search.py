"""Searches without a cluster for calls on which two versions of a replicated class disagree."""

import sys
from collections.abc import Mapping
from functools import partial
from typing import Final

from raftsim.machine.base import run_to_completion
from raftsim.machine.class_defaults import class_defaults
from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.methods import Method
from raftsim.sim.machine_history import History, Replacement, perform
from raftsim.sim.version_pair import VersionPair
from raftsim.sim.versions import Versions
from raftsim.testing.class_search.checked_instance import Check, Request, Subject
from raftsim.testing.class_search.search import search_calls
from raftsim.testing.class_search.shrink import Failure

_CHECK: Final = "the comparison of the versions"


class Disagreement(Exception):
    """The message describes how the versions differ."""


class VersionSearch:
    """Compares the versions on sequences of calls that start after `history`.

    After `run`, `failure` has the calls that lead to a Disagreement, or else `note` says how much was compared.
    """

    def __init__(self, versions: Versions, history: History) -> None:
        self.failure: Failure | None = None
        self.note = ""
        self._versions = versions
        self._history = _initial_state(versions) | dict(history)
        self._compared_calls = 0

    def run(self, previous: Mapping[str, Method], current: Mapping[str, Method], examples: int) -> None:
        """Let each version's methods guide one search, which aims at that version's constants and branches."""
        shared = {name: method for name, method in current.items() if name in previous}
        early_ends = ""
        for new_machine, methods in ((self._versions.new_previous, previous), (self._versions.new_current, shared)):
            # Wrapping the factory skips the replay with other hash seeds, which says nothing about the versions.
            subject = Subject(partial(new_machine), methods, self._history, lambda: {_CHECK: self._new_check()})
            failure = search_calls(subject, examples // 2).failure
            if failure is not None and isinstance(failure.error.__cause__, Disagreement):
                self.failure = failure
                return
            if failure is not None:
                early_ends += f". A search ended early, because {failure.error}"
        self.note = f"the versions agreed on {self._compared_calls:,} calls without a cluster{early_ends}"

    def _new_check(self) -> Check:
        versions = self._versions
        pair = VersionPair(versions.new_previous(), versions.new_current(), versions.new_current)
        for index, work in self._history.items():
            perform(pair.previous, index, work)
            perform(pair.current, index, work)
        is_in_step = True

        def check(request: Request, _response: object, _state: object) -> None:
            nonlocal is_in_step
            if not is_in_step:
                return
            try:
                difference = _difference(pair, request)
            except USER_ERRORS:  # The call is new, or it fails in one version.
                is_in_step = not isinstance(request, bytes)
                return
            if difference:
                raise Disagreement(difference)
            self._compared_calls += 1

        return check


def _initial_state(versions: Versions) -> dict[int, bytes | Replacement]:
    """Return a history that starts either version from the previous one's defaults, as a cluster's log does."""
    pair = VersionPair(versions.new_previous(), versions.new_current(), versions.new_current)
    defaults = class_defaults(pair.previous)
    return {} if defaults is None or pair.unreadable_state() else {0: run_to_completion(defaults.encode(sys.maxsize))}


def _difference(pair: VersionPair, request: Request) -> str:
    if not isinstance(request, bytes):
        return pair.result_difference(request, pair.previous.query(request), pair.current.query(request))
    previous = pair.previous.apply(0, request)
    return (
        pair.removed_command(request)
        or pair.result_difference(request, previous, pair.current.apply(0, request))
        or pair.state_difference(request)
    )
