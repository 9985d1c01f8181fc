"""Choosing the event loop, and waiting for a request's outcome."""

import sys

import pytest

from raftsim.network.event_loop import first_result, loop_factory
from raftsim.server.requests import OK, UNKNOWN, Outcome


def test_uvloop_is_optional(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "uvloop", None)
    assert loop_factory() is None


async def test_later_outcomes_are_ignored() -> None:
    future, complete = first_result()
    complete(Outcome(OK))
    complete(Outcome(UNKNOWN))
    assert future.result() == Outcome(OK)
