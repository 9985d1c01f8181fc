"""Lets `why` and `twin` query scripted servers without waiting, and without contacting the hosts in the samples."""

import time
from types import SimpleNamespace

import pytest

from raftsim.ops.why import watch
from raftsim.products import ports, survey
from raftsim.products.observation import Reachability, host_in


def go_offline(monkeypatch: pytest.MonkeyPatch) -> dict[str, Reachability]:
    """Return the states of the Raft ports, keyed by the last digit of their hosts. Other ports are unreachable."""
    states: dict[str, Reachability] = {}
    skipped: list[float] = []
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + sum(skipped), sleep=skipped.append)
    monkeypatch.setattr(watch, "time", clock)
    monkeypatch.setattr(survey, "time", clock)
    monkeypatch.setattr(
        ports, "probe_port", lambda address: states.get(host_in(address)[-1:], Reachability.UNREACHABLE)
    )
    monkeypatch.setattr(survey, "guess_api_addresses", lambda *_: [])
    return states
