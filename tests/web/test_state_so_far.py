"""A browser that connects late shows the same cluster state as one that received every event."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest

from raftsim.trace.event_json import compact
from raftsim.trace.file import Footer
from raftsim.trace.state_checkpoint import StateCheckpoint
from tests.web.node import page_output

pytestmark = pytest.mark.integration

STORED = Path(__file__).parents[1] / "compatibility" / "0.1.0"
TRACES = ("everything.jsonl.gz", "live.jsonl.gz", "retried.jsonl.gz")
# Votes under way and messages in flight are over soon.
SHOWN = ("up", "paused", "error", "term", "vote", "leader", "role", "voters", "configIndex", "commit", "applied")


@pytest.mark.parametrize("name", TRACES)
@pytest.mark.sampled(3)
def test_checkpoint_state_matches_full_replay(tmp_path: Path, name: str) -> None:
    header, *lines = gzip.decompress((STORED / name).read_bytes()).decode().splitlines()
    events = [json.loads(line) for line in lines[:-1]]
    places = [*range(1, len(events), len(events) // 12), len(events)]
    early = page_output("states", STORED / name, *map(str, places))
    checkpoint = StateCheckpoint()
    for number, event in enumerate(events, 1):
        checkpoint.note(event["time"], event["node"], event["kind"], event["fields"])
        if number in places:
            servers = state_from_checkpoint(tmp_path, header, checkpoint, event["time"])["servers"]
            for server, expected in early[places.index(number)]["servers"].items():
                assert {key: servers[server][key] for key in SHOWN} == {key: expected[key] for key in SHOWN}
                for log in ("log", "disk"):  # of which the late page knows the end
                    assert_same_end(servers[server][log], expected[log])


def assert_same_end(log: dict[str, Any], other: dict[str, Any]) -> None:
    assert log["base"] + len(log["terms"]) == other["base"] + len(other["terms"])
    assert log["terms"] == other["terms"][log["base"] - other["base"] :]


def state_from_checkpoint(directory: Path, header: str, checkpoint: StateCheckpoint, time: float) -> Any:
    """Return the state that the web UI shows after loading `checkpoint`."""
    events = [
        {"time": time, "seq": seq, "node": node, "kind": kind, "cause": None, "fields": fields}
        for seq, (node, kind, fields) in enumerate(checkpoint.as_events(time), 1)
    ]
    trace = directory / "late.jsonl"
    ending = Footer(len(events), "", "stopped", "", {}).line()
    trace.write_text("\n".join([header, *map(compact, events), ending]))
    return page_output("states", trace, str(len(events)))[0]
