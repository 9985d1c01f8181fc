"""Test that the tour and decision captions match their runs, and that every challenge can be solved."""

import json
import subprocess
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from raftsim.cli.page.tour_traces import tour_trace
from raftsim.scenario.language.load import parse
from raftsim.scenario.record_replay import run_traced
from tests.web.node import node

pytestmark = pytest.mark.integration

SOLUTIONS = {  # the servers to touch
    "three-servers": "follower",
    "election": "dead" + " leader dead" * 7,  # until chance elects the right one
    "split-vote": "leader leader",
    "replication": "n2 n3 n1 n2",
    "conflict": "leader same",
    "figure-8": "follower follower follower same",
    "membership": "n2 n3 leader",
    "reads": "follower same leader",
    "remove-dead-peer": "n2 n4 n5",
}


@pytest.fixture(scope="module")
def lessons(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    """Return the output of lessons.mjs, simulating the runs that it requests."""
    node("--version")  # skips the test without it
    file = tmp_path_factory.mktemp("task") / "run.jsonl"
    command = ["node", str(Path(__file__).with_name("lessons.mjs")), json.dumps(SOLUTIONS)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as page:
        assert page.stdout is not None
        while "told" not in (request := json.loads(page.stdout.readline())):
            if "name" in request:
                file.write_bytes(tour_trace(request["name"]) or b"")
            else:
                run_traced(parse(request["scenario"], "task.yaml"), int(request["seed"]), lambda _: None, str(file))
            print(json.dumps(file.read_text()), file=page.stdin, flush=True)
    return dict(request["told"])


def captions(lessons: dict[str, Any], name: str) -> list[str]:
    return [" ".join(stop["text"].split()) for stop in lessons["stops"][name]]


def events(name: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (tour_trace(name) or b"").splitlines()[1:-1]]


def test_first_timers_differ_visibly_and_the_shortest_wins() -> None:
    run = events("three-servers")
    timers = next(event["fields"][2:] for event in run if event["kind"] == "fault" and event["fields"][0] == "note")
    arcs = sorted((360 * float(left) / 4, name) for name, left, _ in map(str.split, timers))  # of at most 4 seconds
    assert min(longer - shorter for (shorter, _), (longer, _) in pairwise(arcs)) > 45
    roles = [(event["node"], event["fields"]["role"]) for event in run if event["kind"] == "role"]
    assert [one for one in roles if one[1] != "follower"][:2] == [(arcs[0][1], "candidate"), (arcs[0][1], "leader")]


def test_timer_arcs_between_captions_are_accurate(lessons: dict[str, Any]) -> None:
    assert lessons["arcs"]["wrong"] == []
    assert lessons["arcs"]["ended"] >= 5


def test_lesson_stops_are_ordered(lessons: dict[str, Any]) -> None:
    for name, stops in lessons["stops"].items():
        assert all(0 < one["seq"] <= other["seq"] for one, other in pairwise(stops)), name
        assert not [text for text in captions(lessons, name) if "undefined" in text or "NaN" in text]


def test_only_open_questions_lack_choices(lessons: dict[str, Any]) -> None:
    stops = [stop for name in SOLUTIONS for stop in lessons["stops"][name]]
    assert [stop["text"] for stop in stops if stop["isQuestion"] and not stop["guesses"]] == [
        "What would have protected the entry?",
        "Why not just swap the member list on every server?",
    ]


def test_answer_follows_its_question(lessons: dict[str, Any]) -> None:
    assert ("The network heals. Whose entry survives?", "The one from the newer term") in [
        (question, answer.partition(".")[0]) for question, answer in pairwise(captions(lessons, "conflict"))
    ]


@pytest.mark.parametrize(("name", "right", "wrong"), [("vote", 5, "nothing"), ("append", 5, 4), ("commit", 4, 4)])
def test_only_wrong_decision_loses_acknowledged_write(
    lessons: dict[str, Any], name: str, right: int, wrong: str
) -> None:
    assert captions(lessons, name)[-1].endswith(f"responds: x = {right}.")
    _, broken, *_, lost = captions(lessons, f"wrong {name}")
    assert broken.startswith("An invariant was violated")
    assert f"responds: x = {wrong}. The value 5 is gone" in lost


def test_lost_writes_were_acknowledged() -> None:
    def acknowledged_writes(name: str) -> int:
        outcomes = (event["fields"][1] for event in events(name) if event["kind"] == "outcome")
        return sum(outcome["kind"] == "ok" and '"value": "5"' in json.dumps(outcome) for outcome in outcomes)

    wrong = ("decide-vote/any-log-gets-the-vote", "decide-append/any-append-cuts", "decide-commit/commit-prior-term")
    assert [acknowledged_writes(name) for name in (*wrong, "decide-commit")] == [1, 1, 1, 0]


@pytest.mark.parametrize("name", SOLUTIONS)
def test_solution_completes_challenge_on_last_move(lessons: dict[str, Any], name: str) -> None:
    moves = lessons["moves"][name]
    assert moves[-1].startswith("Solved!"), moves
    assert name == "election" or len(moves) == len(SOLUTIONS[name].split()), moves


def test_only_tour_runs_can_be_requested() -> None:
    assert tour_trace("storm") is None
    assert tour_trace("../scenarios/split-vote") is None
