"""Test that the tour and decision captions match their runs, and that every challenge can be solved."""

from __future__ import annotations

import json
import subprocess
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from raftsim.cli.page.play_tour import play
from raftsim.scenario.language.load import parse
from raftsim.scenario.record_replay import play_traced
from tests.web.node import node

SOLUTIONS = {  # the servers to touch
    "three-servers": "follower",
    "election": "dead" + " leader dead" * 7,  # until chance elects the right one
    "split-vote": "leader leader",
    "replication": "n2 n3 n1 n2",
    "conflict": "leader same",
    "figure-8": "follower follower follower same",
    "membership": "n2 n3 leader",
    "reads": "follower same leader",
}


@pytest.fixture(scope="module")
def told(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    """Return the output of lessons.mjs, simulating the runs that it requests."""
    node("--version")  # skips the test without it
    file = tmp_path_factory.mktemp("task") / "run.jsonl"
    command = ["node", str(Path(__file__).with_name("lessons.mjs")), json.dumps(SOLUTIONS)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as page:
        assert page.stdout is not None
        while "told" not in (wish := json.loads(page.stdout.readline())):
            if "name" in wish:
                file.write_bytes(play(wish["name"]) or b"")
            else:
                play_traced(parse(wish["scenario"], "task.yaml"), int(wish["seed"]), lambda _: None, str(file))
            print(json.dumps(file.read_text()), file=page.stdin, flush=True)
    return dict(wish["told"])


def texts(told: dict[str, Any], name: str) -> list[str]:
    return [" ".join(stop["text"].split()) for stop in told["stops"][name]]


def events(name: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (play(name) or b"").splitlines()[1:-1]]


def test_the_first_timers_differ_visibly_and_the_shortest_wins() -> None:
    run = events("three-servers")
    timers = next(event["fields"][2:] for event in run if event["kind"] == "fault" and event["fields"][0] == "note")
    arcs = sorted((360 * float(left) / 4, name) for name, left, _ in map(str.split, timers))  # of at most 4 seconds
    assert min(longer - shorter for (shorter, _), (longer, _) in pairwise(arcs)) > 45
    roles = [(event["node"], event["fields"]["role"]) for event in run if event["kind"] == "role"]
    assert [one for one in roles if one[1] != "follower"][:2] == [(arcs[0][1], "candidate"), (arcs[0][1], "leader")]


def test_the_timer_arcs_between_captions_are_accurate(told: dict[str, Any]) -> None:
    assert told["arcs"]["wrong"] == []
    assert told["arcs"]["ended"] >= 5


def test_the_stops_of_each_lesson_are_in_order(told: dict[str, Any]) -> None:
    for name, stops in told["stops"].items():
        assert all(0 < one["seq"] <= other["seq"] for one, other in pairwise(stops)), name
        assert not [text for text in texts(told, name) if "undefined" in text or "NaN" in text]


def test_only_open_questions_have_no_answers_to_pick(told: dict[str, Any]) -> None:
    stops = [stop for name in SOLUTIONS for stop in told["stops"][name]]
    assert [stop["text"] for stop in stops if stop["isQuestion"] and not stop["guesses"]] == [
        "What would have protected the entry?",
        "Why not just swap the member list on every server?",
    ]


def test_the_answer_follows_its_question(told: dict[str, Any]) -> None:
    assert ("The network heals. Whose entry survives?", "The one from the newer term") in [
        (question, answer.partition(".")[0]) for question, answer in pairwise(texts(told, "conflict"))
    ]


@pytest.mark.parametrize(("name", "right", "wrong"), [("vote", 5, "nothing"), ("append", 5, 4), ("commit", 4, 4)])
def test_only_a_wrong_decision_loses_a_promised_value(told: dict[str, Any], name: str, right: int, wrong: str) -> None:
    assert texts(told, name)[-1].endswith(f"responds: x = {right}.")
    _, broken, *_, lost = texts(told, f"wrong {name}")
    assert broken.startswith("An invariant was violated")
    assert f"responds: x = {wrong}. The value 5 is gone" in lost


def test_a_client_was_promised_each_value_that_is_lost() -> None:
    def promises(name: str) -> int:
        outcomes = (event["fields"][1] for event in events(name) if event["kind"] == "outcome")
        return sum(outcome["kind"] == "ok" and '"value": "5"' in json.dumps(outcome) for outcome in outcomes)

    wrong = ("decide-vote/any-log-gets-the-vote", "decide-append/any-append-cuts", "decide-commit/commit-prior-term")
    assert [promises(name) for name in (*wrong, "decide-commit")] == [1, 1, 1, 0]


@pytest.mark.parametrize("name", SOLUTIONS)
def test_a_task_is_solved_by_the_last_move_of_its_solution(told: dict[str, Any], name: str) -> None:
    moves = told["moves"][name]
    assert moves[-1].startswith("Solved!"), moves
    assert name == "election" or len(moves) == len(SOLUTIONS[name].split()), moves


def test_only_tour_runs_can_be_requested() -> None:
    assert play("storm") is None
    assert play("../scenarios/split-vote") is None


@pytest.mark.parametrize(
    "name", ["split-vote", "figure-8/commit-prior-term", "lectures/figure-8/any-log-gets-the-vote"]
)
def test_a_link_to_a_run_of_an_earlier_tour_still_opens(name) -> None:
    assert play(name)
