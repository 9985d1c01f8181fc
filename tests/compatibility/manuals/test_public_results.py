"""The comparison ignores wording, but finds each kind of break."""

import pytest

from tests.compatibility.manuals.public_results import problems_of
from tests.compatibility.manuals.transcript import Result
from tests.docs.pages import parse_blocks

HEALTH = '{"Health": "healthy", "Tolerance": 1, "Verdict": "All is well."}'


def problems(command, shown, printed, exit_codes=(0,), recorded=()):
    [block] = parse_blocks(f"```console\n$ {command}\n{shown}\n```")
    return list(problems_of(Result(block, block.commands()[0], printed, exit_codes), recorded))


@pytest.mark.parametrize(
    ("command", "shown", "printed"),
    [
        ("raftsim why", "Nothing is wrong", "Healthy"),
        ("raftsim why -json", HEALTH, '{"New":1,"Health":"healthy","Tolerance":1,"Verdict":"It is fine."}'),
        ("raftsim run a -json", '{"events": 10}', '{"events": 11}'),
        ("pytest -q", "…\n2 passed in 1.92s", "evidence\n2 passed in 3s"),
    ],
)
def test_private_changes_are_ignored(command, shown, printed):
    assert problems(command, shown, printed) == []


@pytest.mark.parametrize(
    ("command", "shown", "printed", "problem"),
    [
        ("raftsim why -json", HEALTH, HEALTH.replace("Tolerance", "Spare"), 'omits "Tolerance"'),
        ("raftsim why -json", HEALTH, HEALTH.replace("healthy", "good"), 'has no "Health": "healthy"'),
        ("raftsim why -json", HEALTH, HEALTH.replace("1", "0"), 'has no "Tolerance": 1'),
        ("curl $NOMAD_ADDR", '{"Voter": true}', '{"Voter": false}', 'has no "Voter": true'),
        ("curl -i $NOMAD_ADDR", "HTTP/1.1 200 OK", "HTTP/1.1 500 Error", "omits HTTP/1.1 200"),
        ("curl $NOMAD_ADDR", '"127.0.0.1:4647"', '""', 'omits "127.0.0.1:4647"'),
        ("python count.py", "3", "4", "prints something else"),
        ("raftsim var get -item=user app/db", "ada", "user = ada", "prints something else"),
        ("pytest -q | tail -1", "2 passed in 1s", "1 passed, 1 skipped in 1s", "omits 2 passed"),
        ("raftsim run a", "PASS", "ResourceWarning: unclosed file\nPASS", "prints ResourceWarning"),
    ],
)
def test_public_changes_are_found(command, shown, printed, problem):
    assert problems(command, shown, printed) == [problem]


@pytest.mark.parametrize(("today", "recorded"), [((1,), ()), ((0,), [1]), ((2,), [1]), ((1, 0), ())])
def test_any_other_exit_code_is_found(today, recorded):
    assert problems("raftsim run a", "", "", today, recorded)
