"""The layout of the text and the keys of the JSON."""

import json

from raftsim.cli.main import main
from tests.ops.logs.logs import RECORDED, at, recorded, written

DAMAGED = str(RECORDED / "nomad-damaged.log")


def test_section_order(capsys):
    assert main(["explain", DAMAGED]) == 0
    output = capsys.readouterr().out
    assert output.startswith("Proven cause: n2 can't load its data")
    parts = ["\n       nomad operator raft remove-peer -peer-id=ID\n", "Evidence:", "Other warnings and errors"]
    assert sorted(parts, key=output.index) == parts


def test_unknown_errors_are_never_summarized_as_harmless(tmp_path, capsys):
    logs = recorded("nomad-first-start") | {"n4": [at(0, "something new")]}
    assert main(["explain", *written(tmp_path, logs)]) == 0
    output = capsys.readouterr().out
    assert output.startswith("No cause identified")
    assert "something new" in output


def test_json_keeps_its_keys_and_adds_findings(capsys):
    assert main(["explain", "-json", DAMAGED]) == 0
    document = json.loads(capsys.readouterr().out)
    assert document.keys() == {"Lines", "Notes", "Incidents", "Findings", "Digest", "Products"}
    incident_keys = {"Cause", "Level", "Product", "Times", "Says", "Outcome", "Unfinished", "Next", "Remarks", "Proof"}
    assert document["Incidents"][0].keys() == incident_keys
    finding = document["Findings"][0]
    expected = {"Cause": "damaged-data", "Class": "data", "Servers": ["n2"], "Confidence": "proven", "Ongoing": True}
    assert expected.items() <= finding.items()
