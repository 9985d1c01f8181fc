"""A library's findings say which known issues they look like, and their commands replay them."""

import json
import shlex
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.grader.findings.issue_text import NO_MATCH
from tests.grader.libraries.stand_ins import ISSUE

pytestmark = [pytest.mark.integration, pytest.mark.usefixtures("tools")]

SWEEP = ["-servers=1", "-seeds=6", "-j=1"]


def findings_of(arguments, capsys):
    assert main([*arguments, "-json"]) == 1
    return json.loads(capsys.readouterr().out)["findings"]


def test_known_issue_does_not_hide_a_similar_new_one(capsys) -> None:
    findings = findings_of(["test", "-library=pytoy", *SWEEP], capsys)
    new, known = sorted(findings, key=lambda finding: len(finding["matches"]))
    assert new["symptom"] == known["symptom"]
    assert new["matches"] == []
    assert known["matches"] == [{"reference": "toy#1", "url": ISSUE.url, "title": ISSUE.title}]
    assert NO_MATCH in Path(new["markdown"]).read_text()
    assert f"**Looks like a known issue:** [toy#1]({ISSUE.url})" in Path(known["markdown"]).read_text()
    for finding in findings:
        assert finding["replay"] == f"raftsim test -library=PyToy@2.0 -servers=1 -seed={finding['seed']}"
        (replayed,) = findings_of(shlex.split(finding["replay"])[1:], capsys)
        assert Path(replayed["log"]).read_text() == Path(finding["log"]).read_text()
        assert replayed["matches"] == finding["matches"]


@pytest.mark.parametrize(("version", "is_affected"), [("2.0", True), ("3.0", False)])
def test_only_affected_versions_get_the_label(version, is_affected, capsys) -> None:
    assert main(["test", f"-library=pytoy@{version}", *SWEEP, "-no-shrink"]) == 1
    output = capsys.readouterr().out
    assert ("Looks like toy#1: The log is missing" in output) == is_affected
    assert NO_MATCH in output
