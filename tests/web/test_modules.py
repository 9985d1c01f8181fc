"""Test that the web UI's scripts and the Python code produce the same results for a trace."""

import gzip
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, get_args

import pytest

from raftsim.bughunt.mutants.run_with_mutant import mutant_runner
from raftsim.raft.messages import Vote, VoteReply
from raftsim.raft.output import RoleChanged
from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.server.faults.link_model import LossReason
from raftsim.server.requests import Command
from raftsim.trace.active_faults import ActiveFaults
from raftsim.trace.comparison import first_difference
from raftsim.trace.event_json import compact
from raftsim.trace.events import DELIVER, DROP, FAULT, REQUEST, ROLE, Event
from raftsim.trace.file import TraceReader, TraceWriter
from raftsim.trace.highlights import highlights
from raftsim.trace.sentences import WORDS, printable, sentence
from raftsim.trace.server_names import Names
from tests.trace import runs
from tests.trace.test_sentences import TOLD
from tests.web.ghosts import Ghosts
from tests.web.node import node, page_output

pytestmark = pytest.mark.integration

HERE = Path(__file__).parent
FIGURE_8 = HERE.parents[1] / "scenarios" / "figure-8.yaml"


def test_javascript_tests() -> None:
    """Run all files in one process, because `node --test` would start a process per file."""
    first, *others = map(str, HERE.glob("*.test.mjs"))
    node(*(f"--import={path}" for path in others), first)


def test_web_ui_state_matches_checkers(trace: Path, ghosts: Ghosts) -> None:
    """Visit the events in reverse order, so that the web UI has to rewind."""
    moments = sorted(ghosts.states, reverse=True)
    assert len(moments) > 50
    for found in page_output("states", trace, *map(str, moments)):
        expected = ghosts.states[found["seq"]]
        assert {name: _like(found["servers"][name], expected[name]) for name in expected} == expected, found["seq"]


def _like(found: dict[str, Any], expected: dict[str, Any]) -> dict[str, Any]:
    """Return only the expected fields, filling in the compacted entries that only the checkers know about."""
    return {
        key: value[: found[key]["base"]] + found[key]["terms"] if key in ("log", "disk") else found[key]
        for key, value in expected.items()
    }


def test_event_descriptions_match_python(trace: Path, troubled: Path) -> None:
    for path in (trace, troubled):
        names = Names(runs.header().servers)
        records = runs.read(path)
        for record in records:
            names.learn(record)
        assert page_output("sentences", path) == [sentence(record, names) for record in records]


def test_command_descriptions_match_python(tmp_path: Path) -> None:
    path = tmp_path / "commands.jsonl"
    with TraceWriter(str(path), runs.header()) as trace:
        for number, data in enumerate(TOLD):
            trace(Event(0.0, "n1", REQUEST, (number, Command(data))))
        trace.end("pass", "")
    expected = [f"n1 receives a request: {words} (request {number})" for number, words in enumerate(TOLD.values())]
    assert page_output("sentences", path) == list(map(printable, expected))


def test_every_loss_is_described_at_both_ends(tmp_path: Path) -> None:
    path, reasons = tmp_path / "losses.jsonl", get_args(LossReason)
    assert set(WORDS["loss"]) == set(reasons)
    servers = runs.header().servers
    message = Vote(term=2, src=servers["n1"], dst=servers["n2"], last_index=3, last_term=1)
    with TraceWriter(str(path), runs.header()) as trace:
        for reason in reasons:
            for server in ("n1", "n2"):
                trace(Event(0.0, server, DROP, (message, reason)))
        trace.end("pass", "")
    asked = "a vote request for term 2 (last entry 3, term 1)"
    ends = (f"n1 fails to deliver {asked} to n2", f"n2 doesn't receive {asked} from n1")
    descriptions = [f"{end}: {WORDS['loss'][reason]}" for reason in reasons for end in ends]
    assert page_output("sentences", path) == descriptions
    assert [sentence(record, Names(servers)) for record in runs.read(path)] == descriptions


def test_event_list_shows_why_a_candidate_lost(tmp_path: Path) -> None:
    path, servers = tmp_path / "lost.jsonl", runs.header().servers
    refusals = [
        VoteReply(1, servers[name], servers["n1"], granted=False, pre=False, reason=reason)
        for name, reason in (("n2", "has a newer log"), ("n3", "has voted for another"))
    ]
    with TraceWriter(str(path), runs.header()) as trace:
        for role, replies in (("candidate", refusals), ("follower", []), ("candidate", []), ("leader", refusals)):
            trace(Event(0.0, "n1", ROLE, RoleChanged(role, 1, None)))
            for reply in replies:
                trace(Event(0.0, "n1", DELIVER, reply))
        trace(Event(0.0, "n1", ROLE, RoleChanged("follower", 2, None)))  # no longer the leader
        trace.end("pass", "")
    descriptions = [sentence(record, Names(servers)) for record in highlights(runs.read(path))]
    assert page_output("story", path) == descriptions
    lost = "n1 is a follower in term 1, with no leader"
    assert descriptions[1] == f"{lost}: n2 has a newer log, n3 already voted for another candidate"
    assert descriptions[4] == "n1 is a follower in term 2, with no leader"


SEPARATED = {
    ("n1 n2", "n2 n1", "n1 n3", "n3 n1"): "n1 is isolated from the other servers",
    ("n1 n3", "n3 n1", "n2 n3", "n3 n2"): "n3 is isolated from the other servers",
    ("n1 n2", "n2 n1"): "n1 is isolated from n2",
    ("n1 n2", "n1 n3"): "2 links are cut",
    ("n1 n2", "n2 n1", "n1 n3", "n3 n1", "n2 n3", "n3 n2"): "6 links are cut",
    ("n1 n3", "n1 n4", "n2 n3", "n2 n4", "n3 n1", "n3 n2", "n4 n1", "n4 n2"): "n1, n2 are isolated from n3, n4",
}


def test_isolated_servers(tmp_path: Path) -> None:
    path = tmp_path / "cuts.jsonl"
    with TraceWriter(str(path), runs.header()) as trace:
        for links in SEPARATED:
            trace(Event(0.0, "", FAULT, ("cuts", *links)))
        trace.end("pass", "")
    assert page_output("sentences", path) == list(SEPARATED.values())
    assert [sentence(record, Names(runs.header().servers)) for record in runs.read(path)] == list(SEPARATED.values())


def test_active_faults(troubled: Path, tmp_path: Path) -> None:
    """A trace that starts later describes the same faults."""
    faults = [record for record in runs.read(troubled) if record.kind == FAULT]
    shown = page_output("faults", troubled, *(str(record.seq) for record in faults))
    assert shown[9] == {
        "n1": ["disk hangs and is 50x slower", "clock runs at 2x speed"],
        "n2": ["clock is 500 ms ahead", "takes 50 ms to apply each entry"],
        "n3": [],
        "links": "The link between n1 and n2 delays messages by 300 ms. "
        "The link from n3 to n1 drops 10% of messages and is limited to 200 kbit/s. "
        "The link from n3 to n2 holds all messages. The link from n1 to n3 is cut.",
    }
    assert shown[-1] == {
        "n1": ["clock is 7.70 s ahead"],
        "n2": ["clock is 500 ms ahead"],
        "n3": ["disk fails every sync with EIO"],
        "links": "The link from n1 to n2 delays messages by 300 ms. "
        "The link from n3 to n1 drops 10% of messages and is limited to 200 kbit/s. "
        "The link from n1 to n3 is cut.",
    }
    active = ActiveFaults()
    for record in faults:
        active.note(record.time, record.fields)
    later = tmp_path / "later.jsonl"
    with TraceWriter(str(later), runs.header()) as trace:
        for words in active.as_events(faults[-1].time):
            trace(Event(faults[-1].time, "", FAULT, words))
        trace.end("pass", "")
    assert page_output("faults", later, "1000") == shown[-1:]


def test_violating_event_is_located(tmp_path: Path) -> None:
    path = tmp_path / "figure-8.jsonl"
    mutant = "commit-prior-term"
    report = run_traced(load(str(FIGURE_8)), 1, lambda _: None, str(path), mutant_runner(mutant), mutant)
    assert report.verdict == "violated"
    found = page_output("violation", path)
    event = json.loads(path.read_text().splitlines()[found["seq"]])
    assert (found["invariant"], event["node"], event["kind"]) == ("commit quorum", "n1", "commit")
    assert event["fields"]["index"] == 3
    assert found["sentence"].startswith("n1")
    assert found["sentence"] in report.reason


Corruption = Callable[[list[bytes]], list[bytes]]
INVALID_TRACES: tuple[tuple[Corruption, str], ...] = (
    (lambda _: [], "empty"),
    (lambda _: [b"\x00\xff garbage"], "Line 1: not a raftsim trace"),
    (lambda _: [b"[]"], "Line 1: not a raftsim trace"),
    (lambda _: [b'{"schema":"other/2"}'], "Line 1: unsupported schema “other/2”"),
    (lambda lines: lines[:40], "39 events"),
    (lambda lines: [*lines[:40], lines[40][:-9]], "Line 41: not a JSON object"),
    (lambda lines: [*lines[:2], *lines[3:]], "Line 3: expected event 2"),
    (lambda lines: [*lines, lines[-1]], "after the end"),
    (lambda lines: [lines[0], lines[1].replace(b'"start"', b'"constructor"')], "kind “constructor”"),
    (
        lambda lines: [lines[0], lines[1].replace(b'"entries":[', b'"entries":[7,')],
        "invalid fields",
    ),
    (lambda lines: [lines[0], lines[1].replace(b'"cause":null', b'"cause":9')], "earlier event"),
    (lambda lines: [lines[0], b'{"a":' + b"[" * 9999], "nested"),
    (
        lambda lines: [
            lines[0].replace(b'"servers":{', b'"servers":{' + b"".join(map(b'"s%d":"",'.__mod__, range(500))))
        ],
        "500 servers",
    ),
)


def test_invalid_traces_produce_clear_errors(trace: Path, tmp_path: Path) -> None:
    lines = gzip.decompress(trace.read_bytes()).splitlines()
    paths = [tmp_path / f"{number}.jsonl" for number in range(len(INVALID_TRACES))]
    for path, (corrupt, _) in zip(paths, INVALID_TRACES, strict=True):
        path.write_bytes(b"\n".join(corrupt(lines)))
    for found, (_, message) in zip(page_output("errors", *paths), INVALID_TRACES, strict=True):
        assert message in found


def test_truncated_compressed_file(trace: Path, tmp_path: Path) -> None:
    path = tmp_path / "short.jsonl.gz"
    path.write_bytes(trace.read_bytes()[:-1000])
    (error,) = page_output("errors", path)
    assert "truncated" in error


# The web UI finds the same first difference between two runs as `raftsim diff`.


def test_first_difference_between_two_runs(trace: Path, tmp_path: Path) -> None:
    calm = tmp_path / "calm.jsonl"
    runs.calm(calm)
    lines = calm.read_text().splitlines()
    event, end = json.loads(lines[300]), json.loads(lines[-1])
    others = {
        "same": lines,
        "cause": [*lines[:300], compact(event | {"cause": 7}), *lines[301:]],
        "shorter": [*lines[:400], compact(end | {"events": 399})],
    }
    for name, text in others.items():
        (tmp_path / name).write_text("\n".join(text) + "\n")
    paths = [*(tmp_path / name for name in others), trace]
    expected = [_first_differing_event(calm, path) for path in paths]
    assert expected[:3] == [0, 300, 400]
    assert page_output("difference", calm, *map(str, paths)) == expected


def _first_differing_event(one: Path, other: Path) -> int:
    with TraceReader(str(one)) as left, TraceReader(str(other)) as right:
        found = first_difference(left, right)
    if found is None:
        return 0
    return next(record.seq for record in (found.left, found.right) if record is not None)
