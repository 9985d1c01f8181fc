"""Stuck clusters are grouped and reported by their state, so that a baseline accepts only the bugs that it has."""

import json
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from raftsim.bughunt.sweep.seed_result import VACUOUS
from raftsim.cli.main import main
from raftsim.grader.findings.baseline import Baseline, KnownFinding, parse_baseline
from raftsim.grader.findings.symptoms import Kind, Symptom
from raftsim.grader.results.sweep_subject import UserRaft
from tests.grader.injected_bugs import MY_RAFT

DENIES_VOTES = (" and up_to_date", " and False")
IGNORES_VOTES = ("self.votes.add(sender)", "pass")
FIXED = ("", "")


@pytest.fixture
def sweep(tmp_path, monkeypatch, capsys):
    """A function that tests my_raft.py with a change, and returns the exit code and the output."""
    monkeypatch.chdir(tmp_path)
    numbers = count()

    def run(change, *flags):
        file = tmp_path / f"raft_{next(numbers)}.py"
        file.write_text(MY_RAFT.read_text().replace(*change))
        code = main(["test", str(file), "-only=elections", "-j=1", f"-dir={tmp_path}", *flags])
        return code, capsys.readouterr().out

    return run


@pytest.mark.integration
def test_only_a_new_finding_fails(sweep) -> None:
    _, known = sweep(DENIES_VOTES, "-keep-going", "-seeds=1", "-json")
    Path("known.json").write_text(known)
    flags = ("-baseline=known.json", "-seeds=1..2")

    code, output = sweep(DENIES_VOTES, *flags, "-json", "-junit=junit.xml")
    result = json.loads(output)
    assert (code, result["verdict"], result["failure"], result["gone"]) == (0, "pass", None, [])
    assert [finding["new"] for finding in result["findings"]] == [False]
    assert parse_baseline(output).findings[0].symptom == parse_baseline(known).findings[0].symptom
    assert "<failure" not in Path("junit.xml").read_text()

    code, output = sweep(IGNORES_VOTES, *flags, "-json")
    result = json.loads(output)
    assert (code, result["failure"]["blockage"]["cause"]) == (1, "votes_not_counted")
    assert [finding["symptom"]["blockage"] for finding in result["gone"]] == ["vote_denied"]

    code, output = sweep(FIXED, *flags)
    assert code == 0
    assert output.startswith("Gone")
    assert "denies it" in output
    assert "client commands" in output.partition("Not checked:")[2]


@pytest.mark.integration
def test_known_finding_that_becomes_much_more_frequent_is_a_warning(sweep) -> None:
    _, known = sweep(DENIES_VOTES, "-keep-going", "-no-shrink", "-seeds=1", "-json")
    Path("common.json").write_text(known)
    Path("rare.json").write_text(json.dumps(json.loads(known) | {"seeds": 100}))
    assert "Warning" not in sweep(DENIES_VOTES, "-baseline=common.json", "-seeds=6")[1]

    code, output = sweep(DENIES_VOTES, "-baseline=rare.json", "-seeds=6")
    (warning,) = json.loads(sweep(DENIES_VOTES, "-baseline=rare.json", "-seeds=6", "-json")[1])["warnings"]
    assert code == 0
    assert "6 of 6 seeds, up from 1 of 100" in warning
    assert f"Warning: {warning}" in output


@pytest.mark.parametrize(
    ("known_count", "known_seeds", "count", "is_surge"),
    [
        (1, 2000, 5, False),
        (1, 2000, 6, True),
        (10, 100, 89, False),
        (10, 100, 90, True),
        (0, 9, 90, False),
        (1, 0, 90, False),
    ],
)
def test_surge_needs_a_higher_rate_and_enough_seeds(known_count, known_seeds, count, is_surge) -> None:
    symptom = Symptom("ordering", Kind.VIOLATION)
    baseline = Baseline((KnownFinding(symptom, "", known_count),), known_seeds)
    assert baseline.is_surge(symptom, count, 300) == is_surge


@pytest.mark.integration
def test_no_finding_is_gone_if_a_seed_is_undecided(sweep, monkeypatch) -> None:
    Path("known.json").write_text(sweep(DENIES_VOTES, "-keep-going", "-no-shrink", "-seeds=1", "-json")[1])
    decide = UserRaft.result
    monkeypatch.setattr(UserRaft, "result", lambda *arguments: replace(decide(*arguments), verdict=VACUOUS))
    code, output = sweep(FIXED, "-baseline=known.json", "-seeds=1", "-json")
    assert (code, json.loads(output)["gone"]) == (3, [])


@pytest.mark.integration
def test_first_screen_explains_the_failure(sweep) -> None:
    _, output = sweep(DENIES_VOTES, "-keep-going", "-seeds=1", "-json")
    (finding,) = json.loads(output)["findings"]
    lines = Path(finding["markdown"]).read_text().splitlines()[:40]
    assert finding["failure"]["blockage"]["text"] in lines[0]
    for server in finding["failure"]["servers"]:
        assert [server["name"], server["role"], str(server["term"])] in [line.split()[:3] for line in lines]
    assert any("keeps sending a denied vote" in line for line in lines)
    page = Path(finding["markdown"]).with_suffix(".html").read_text()
    assert "keeps sending a denied vote" in page.partition('class="sequence"')[2].partition("</svg>")[0]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (None, "Error opening file"),
        ("", "it's empty"),
        ("[" * 100_000, "isn't valid JSON"),
        ("[]", "isn't a raftsim.test/1 result"),
        ('{"schema": "raftsim.test/1", "verdict": "fail"}', "no list of findings"),
        ('{"schema": "raftsim.test/1", "findings": [{"symptom": []}]}', "finding 1 is malformed (Expected `object`"),
        ('{"schema": "raftsim.test/1", "findings": [], "seeds": "9"}', "number of seeds"),
    ],
    ids=range(7),
)
def test_unusable_baseline_is_bad_input(text, problem, tmp_path, capsys) -> None:
    file = tmp_path / "known.json"
    if text is not None:
        file.write_text(text)
    assert main(["test", str(MY_RAFT), f"-baseline={file}"]) == 2
    assert problem in capsys.readouterr().err


@pytest.mark.parametrize(("issues", "is_known"), [(("#1",), True), (("#1", "#2"), True), (("#2",), False), ((), False)])
def test_known_issue_does_not_hide_a_similar_finding(issues, is_known) -> None:
    known = KnownFinding(Symptom("ordering", Kind.VIOLATION, issues=("#1",)), "")
    assert known.matches(Symptom("ordering", Kind.VIOLATION, issues=issues)) == is_known
