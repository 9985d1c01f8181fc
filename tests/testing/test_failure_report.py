"""The events that a failed test's report lists."""

import asyncio

import requests

from raftsim.testing import simulate
from raftsim.testing.failure_report import EVENTS_SHOWN, last_events


def test_failed_requests_do_not_evict_the_fault(tmp_path):
    async def main(cluster):
        url = cluster.http_address(cluster.isolate("follower")) + "/v1/var/x"
        for _ in range(EVENTS_SHOWN + 3):
            await asyncio.to_thread(requests.put, url, json={"Items": {"a": "b"}})

    trace = str(tmp_path / "run.jsonl")
    simulate(main, trace=trace)
    _, fault, gap, *failures = last_events(trace).splitlines()
    assert "is isolated" in fault
    assert gap.strip() == "..."
    assert len(failures) == EVENTS_SHOWN
