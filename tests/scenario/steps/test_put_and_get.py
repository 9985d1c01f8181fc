"""The steps of lectures: captions, and writes and reads of variables with a name."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.record_replay import run_traced
from raftsim.scenario.steps.put_and_get import NOT_SENT, Batch, numbered_writes
from raftsim.scenario.steps.run_report import PASS, VIOLATED
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Outcome
from raftsim.sim import world
from raftsim.trace.file import TraceReader
from tests.scenario.steps.test_background_faults import simulate

REPLACED = """
  - put: x=5
  - isolate: chief
  - {put: x=9, via: chief, within: 2s, acked: 0}  # its outcome stays unknown
  - {until: {leader: one, not: [chief]}, as: next}
  - {put: x=7, via: next}
  - {get: x=7, via: next}
  - heal: all
expect: {acked: present}
"""
HEAD = "name: lecture\nsteps:\n  - until: {leader: one}\n    as: chief\n"


def test_captions_are_recorded_in_the_trace(tmp_path: Path) -> None:
    path = tmp_path / "run.jsonl"
    steps = '  - say: "A  leader:\n      it leads."\n  - ask: What now?\n  - note: Wait.\n  - put: 1\n'
    report = run_traced(parse(HEAD + steps, "lecture.yaml"), 1, lambda _: None, str(path))
    assert report.verdict == PASS
    with TraceReader(str(path)) as trace:
        captions = [record.fields for record in trace if record.kind == "fault"]
    assert [words[:2] for words in captions] == [
        ["say", "A leader: it leads."],
        ["ask", "What now?"],
        ["note", "Wait."],
    ]
    assert [len(words) for words in captions] == [4, 4, 4]  # the timers of both followers


def test_caption_has_only_the_newest_timers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(world, "MAX_TIMERS", 6)
    path = tmp_path / "run.jsonl"
    run_traced(parse(f"{HEAD}  - say: A.\n  - run: 5s\n  - say: B.\n", "lecture.yaml"), 1, lambda _: None, str(path))
    with TraceReader(str(path)) as trace:
        *_, last = (record for record in trace if record.kind == "fault")
    assert [float(word.split()[2]) > last.time - 2 for word in last.fields[2:]] == [True] * 6


@pytest.mark.parametrize(
    ("steps", "verdict"),
    [
        ("  - put: x=5\n  - get: x=5\n  - put: x = 7\n  - get: x=7\nexpect: {acked: present}\n", PASS),
        ("  - put: x=5\n  - get: x=6\n", VIOLATED),
        (REPLACED, PASS),
    ],
)
def test_put_and_get_named_variables(steps: str, verdict: str) -> None:
    report, _ = simulate(HEAD + steps)
    assert report.verdict == verdict, report.reason


@pytest.mark.parametrize(
    ("step", "message"),
    [
        ("say: ''", "expected 1 to 400 characters, got 0"),
        (f"ask: {'a' * 401}", "expected 1 to 400 characters, got 401"),
        ("note: [a]", "expected a string, got [a]"),
        ("put: x", 'expected an integer, got "x"'),
        ("get: what is it", "expected a variable, as in 'get: x'"),
    ],
)
def test_invalid_step_is_rejected(step: str, message: str) -> None:
    with pytest.raises(BadScenario) as bad:
        parse(f"{HEAD}  - {step}\n", "lecture.yaml")
    assert message in bad.value.lines()[0]


def test_giving_up_keeps_the_outcomes_that_arrived_after_the_last_poll() -> None:
    tickets = [SimpleNamespace(outcome=None) for _ in range(3)]
    unused = iter(tickets)
    batch = Batch(numbered_writes(1, 4, keys=3), 3, lambda _: next(unused), {}, has_variables=False)
    batch.pump()
    tickets[0].outcome, tickets[1].outcome = Outcome(OK), Outcome(REFUSED, reason="no leader")
    abandoned = []
    batch.give_up(abandoned.append)
    assert batch.counts() == {OK: 1, REFUSED: 1, UNKNOWN: 1, NOT_SENT: 1}
    assert abandoned == [tickets[2]]
