"""The events that a failed test's report lists."""

import asyncio

import requests

from raftsim.testing import simulate
from raftsim.testing.failure_report import EVENTS_SHOWN, _Event, _recent_lines, last_events


def test_failed_requests_do_not_evict_the_fault(tmp_path):
    async def main(cluster):
        url = cluster.http_address(cluster.isolate("follower")) + "/v1/var/x"
        for _ in range(EVENTS_SHOWN + 3):
            await asyncio.to_thread(requests.put, url, json={"Items": {"a": "b"}})

    trace = str(tmp_path / "run.jsonl")
    simulate(main, trace=trace)
    *_, fault, timeout, refusals = last_events(trace).splitlines()
    assert "is isolated" in fault
    assert "timed out" in timeout
    assert f"({EVENTS_SHOWN + 2} times, until " in refusals


def test_different_failures_do_not_evict_the_fault():
    failed = [_Event(at_s, f"failure {at_s}", is_fault=False, is_request=True) for at_s in range(EVENTS_SHOWN + 3)]
    _, fault, gap, *failures = _recent_lines([_Event(0, "n1 is isolated", is_fault=True), *failed])
    assert "is isolated" in fault
    assert gap.strip() == "..."
    assert len(failures) == EVENTS_SHOWN
