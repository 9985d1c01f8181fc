"""Test the searches that the web UI runs as subprocesses, and reading long traces in parts."""

import gzip
import json
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from threading import Thread
from typing import Any

import pytest

from raftsim.cli.page import background_commands
from raftsim.cli.page.background_commands import BackgroundCommands
from raftsim.scenario.language.load import load
from raftsim.scenario.record_replay import run_traced
from raftsim.trace import trace_parts
from raftsim.trace.file import TraceReader
from raftsim.web.page_server import PageServer
from raftsim.web.trace_parts import TraceParts
from tests.web.asking import Answer, ask, error_of
from tests.web.node import page_output
from tests.web.test_page_server_control import do
from tests.web.test_state_so_far import SHOWN, assert_same_end

SHORT = "name: well\nsteps:\n  - run: 1ms\n"
ENDLESS = "name: endless\nsteps:\n" + "  - run: 60m\n" * 20


@pytest.fixture(scope="module")
def address() -> Iterator[str]:
    with PageServer(0, search=BackgroundCommands()) as server:
        yield server.url


def search(address: str, name: str, scenario: str = "", mutant: str = "", **headers: str) -> Answer:
    request = {"search": name, "scenario": scenario, "seed": "1", "mutant": mutant}
    return do(address, json.dumps(request), path="/ui/search", **headers)


@pytest.mark.integration
@pytest.mark.usefixtures("unusual_interpreter")
def test_search_ignores_output_at_startup(address: str) -> None:
    response = search(address, "shrink", "name: fails\nsteps:\n  - check: {leader: n9}\n")
    assert response.status == 200, response.body


@pytest.mark.integration
def test_failed_search_reports_cause(address: str) -> None:
    assert search(address, "shrink", Authorization="").status == 403
    for name, scenario, mutant, why in (
        ("demo", "", "", "unknown search 'demo'"),
        ("inevitable", SHORT, "", "the scenario: seed 1"),
        ("run", "", "", "the scenario:1:1:"),
        ("run", SHORT, "none", "unknown mutant 'none'"),
    ):
        answer = search(address, name, scenario, mutant)
        assert why in error_of(answer)


@pytest.mark.integration
def test_invalid_trace_is_not_checked(address: str) -> None:
    answer = do(address, json.dumps({"search": "judge", "trace": '{"schema": 1}'}), path="/ui/search")
    assert error_of(answer).startswith("the trace:1:")


@pytest.mark.integration
def test_run_responds_with_its_trace(address: str, tmp_path: Path) -> None:
    answer = search(address, "run", SHORT, "commit-prior-term")
    (tmp_path / "run.jsonl").write_bytes(answer.body)
    with TraceReader(str(tmp_path / "run.jsonl")) as trace:
        assert list(trace)
        assert (trace.header.mutant, trace.ending.verdict) == ("commit-prior-term", "pass")


@pytest.mark.integration
def test_oversized_trace_aborts_run(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(background_commands, "MAX_TRACE_BYTES", 100_000)
    answer = search(address, "run", ENDLESS)
    assert "File too large" in error_of(answer)


@pytest.mark.integration
@pytest.mark.parametrize("name", ["inevitable", "run"])
def test_search_can_be_stopped(address: str, name: str) -> None:
    answers: list[Answer] = []
    searching = Thread(target=lambda: answers.append(search(address, name, ENDLESS)))
    searching.start()
    while searching.is_alive():  # the command may not have started yet
        assert search(address, "stop").status == 200
        searching.join(0.2)
    assert "stopped" in error_of(answers[0])


# parts of a long trace: each shows the same as the whole trace, and a trace without parts is read as a whole.

SCENARIO = Path(__file__).parents[2] / "scenarios" / "leader-isolated.yaml"
PART = 1000  # events; the web UI stores events in chunks of this size


def record(path: Path, monkeypatch: pytest.MonkeyPatch, long: int = 100) -> Path:
    monkeypatch.setattr(trace_parts, "LONG_EVENTS", long)
    monkeypatch.setattr(trace_parts, "PART_EVENTS", PART)
    run_traced(load(str(SCENARIO)), 7, lambda _: None, str(path))
    return path


@pytest.mark.integration
@pytest.mark.parametrize("name", ["run.jsonl", "run.jsonl.gz"])
def test_part_state_matches_full_trace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    trace = record(tmp_path / name, monkeypatch)
    found = TraceParts.find(trace)
    assert found is not None
    events, places = found.overview["events"], [before for before, _ in found.overview["parts"]]
    assert places == [*range(0, events, PART)]
    seqs = [str(seq) for seq in (PART, PART + 1, PART + 200, 2 * PART)]
    whole = page_output("states", trace, *seqs)
    part = tmp_path / "part.jsonl"
    part.write_bytes(found.read(PART + 1))
    for late, early in zip(page_output("states", part, *seqs), whole, strict=True):
        assert (late["seq"], late["time"]) == (early["seq"], early["time"])
        for server, expected in early["servers"].items():
            shown = late["servers"][server]
            assert {key: shown[key] for key in SHOWN} == {key: expected[key] for key in SHOWN}
            assert_same_end(shown["log"], expected["log"])


def test_earlier_part_reports_final_verdict(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    trace = record(tmp_path / "run.jsonl.gz", monkeypatch)
    file = trace_parts.parts_file(trace)
    head, *lines = gzip.decompress(file.read_bytes()).splitlines()
    violated = json.dumps({**json.loads(head), "verdict": "violated", "reason": "invariant x"}).encode()
    file.write_bytes(gzip.compress(b"\n".join([violated, *lines])))
    found = TraceParts.find(trace)
    assert found is not None
    end: dict[str, Any] = json.loads(found.read(1).splitlines()[-1])
    assert (end["events"], end["verdict"], end["reason"]) == (2 * PART, "violated", "later in this run: invariant x")


def test_parts_index_must_match_the_trace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An index that's corrupt or belongs to another trace is ignored. Writing a short trace removes the index."""
    trace = record(tmp_path / "run.jsonl.gz", monkeypatch)
    file = trace_parts.parts_file(trace)
    kept, other = file.read_bytes(), tmp_path / "other.jsonl"
    other.write_bytes(gzip.decompress(trace.read_bytes()))
    trace_parts.parts_file(other).write_bytes(kept)
    assert TraceParts.find(other) is None
    for corrupt in (b"", kept[:-9], gzip.compress(b"{}"), gzip.compress(b"[]\n[]"), b"no gzip"):
        file.write_bytes(corrupt)
        assert TraceParts.find(trace) is None
    file.write_bytes(kept[:-9])
    record(trace, monkeypatch, long=1_000_000)
    assert not file.exists()
    assert TraceParts.find(trace) is None
    with TraceReader(str(trace)) as reader:
        assert sum(1 for _ in reader) == reader.ending.events


@pytest.mark.parametrize("long", [100, 1_000_000])
@pytest.mark.parametrize(
    "own", [b"my notes", gzip.compress(b"my notes"), gzip.compress(b"{}")], ids=["text", "gzip", "json"]
)
def test_unrelated_file_with_the_index_name_is_kept(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, own: bytes, long: int
) -> None:
    file = trace_parts.parts_file(tmp_path / "run.jsonl")
    file.write_bytes(own)
    trace = record(tmp_path / "run.jsonl", monkeypatch, long)
    assert file.read_bytes() == own
    assert TraceParts.find(trace) is None


def test_part_count_is_bounded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace_parts, "MAX_PARTS", 4)
    monkeypatch.setattr(trace_parts, "LONG_EVENTS", 1)
    monkeypatch.setattr(trace_parts, "PART_EVENTS", 10)
    trace = tmp_path / "run.jsonl"
    run_traced(load(str(SCENARIO)), 7, lambda _: None, str(trace))
    found = TraceParts.find(trace)
    assert found is not None
    places = [before for before, _ in found.overview["parts"]]
    assert 2 <= len(places) <= 4
    assert len({after - before for before, after in pairwise(places)}) == 1


def test_ui_server_sends_parts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    trace = record(tmp_path / "run.jsonl", monkeypatch)
    with PageServer(0, trace) as server:
        assert json.loads(ask(server.url, "/ui/parts").body)["events"] > PART
        assert ask(server.url, "/ui/parts?around=1").body.startswith(b'{"schema":"raftsim.trace/2"')
        assert [ask(server.url, f"/ui/parts?around={bad}").status for bad in ("x", "-1", "9" * 20)] == [400] * 3
        trace.unlink()
        assert ask(server.url, "/ui/parts?around=1").status == 500
    with PageServer(0) as server:
        assert json.loads(ask(server.url, "/ui/parts").body) == {"parts": []}
