"""Test that the web UI follows each kind of membership change, and describes it as reports do."""

from pathlib import Path
from typing import Any

import pytest

from raftsim.http.outcome_errors import failure_response
from raftsim.server import requests
from raftsim.server.requests import REFUSED, Outcome, RemovePeer
from raftsim.trace.events import OUTCOME, REQUEST, Event
from raftsim.trace.file import TraceWriter
from tests.trace import membership_runs, runs
from tests.web.node import page_output

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(
    ("ending", "result", "response", "saved_by"),
    [
        ("committed", "Committed", "200 OK", ["n2 n3"]),
        ("leader", "Committed", "200 OK", ["n1 n3"]),
        ("inherited", "Committed", "No response", ["n2 n3"]),
        ("returned", "Committed", "200 OK", ["n2 n3"]),
        ("refused", "Refused", "500 error", []),
        ("rolled back", "Rolled back", "500 error", ["n2", "n1 n2"]),
        ("discarded", "Discarded", "500 error", ["n2", ""]),
        ("joint", "Committed", "200 OK", ["n1 n2 n3", "n2"]),
        ("added", "Committed", "200 OK", ["n1 n2 n3 n4"]),
    ],
)
def test_endings(tmp_path: Path, ending: str, result: str, response: str, saved_by: list[str]) -> None:
    path = membership_runs.record(tmp_path / "run.jsonl", ending)
    assert page_output("milestones", path) == membership_runs.sentences(path)
    change = page_output("changes", path)[-1]
    assert (change["result"]["headline"], change["response"]["headline"]) == (result, response)
    assert saved_by == [
        " ".join(copy["name"] for copy in entry["servers"] if copy["counts"] and copy["status"] == "saved")
        for entry in change["copies"]
    ]


def record_requests(path: Path, exchanges: list[tuple[Any, Outcome]]) -> Path:
    with TraceWriter(str(path), runs.header()) as trace:
        for number, (request, outcome) in enumerate(exchanges):
            trace(Event(0.0, "n1", REQUEST, (number, request)))
            trace(Event(0.0, "n1", OUTCOME, (number, outcome)))
        trace.end("pass", "")
    return path


def test_statuses_match_the_api(tmp_path: Path) -> None:
    details = {
        requests.INVALID: "the change has no effect",
        requests.BUSY: "max_pending_requests",
        requests.NOT_FOUND: {"id": "n9"},
        requests.LAST_VOTER: [],
        requests.NO_LEADER: None,
        requests.TIMED_OUT: None,
    }
    outcomes = [Outcome(REFUSED, reason=reason, detail=detail) for reason, detail in details.items()]
    path = record_requests(tmp_path / "run.jsonl", [(RemovePeer("n9"), outcome) for outcome in outcomes])
    statuses = [change["response"]["headline"] for change in page_output("changes", path)]
    assert statuses == [f"{failure_response(outcome).status} error" for outcome in outcomes]
    assert page_output("milestones", path) == membership_runs.sentences(path)


def test_malformed_requests_are_not_changes(tmp_path: Path) -> None:
    outcome = Outcome(REFUSED, reason="constructor", detail={"rolled_back": 7})
    malformed = [
        {"type": "RemovePeer"},
        {"type": "RemovePeer", "id": [1]},
        {"type": "ChangeMembership", "changes": 7},
        {"type": "ChangeMembership", "changes": [None, "abc", ["remove"], ["constructor", "a", "b"]]},
    ]
    path = record_requests(tmp_path / "run.jsonl", [(request, outcome) for request in (*malformed, RemovePeer("n9"))])
    assert [change["title"] for change in page_output("changes", path)] == ["remove n9"]
    assert page_output("milestones", path) == membership_runs.sentences(path)
