"""Saved scenarios that contain `calm` or `mend` still load, and raftsim writes the current keywords instead."""

import pytest

from raftsim.faults.kinds.slow_apply import SlowApply
from raftsim.scenario import BadScenario, Cluster
from raftsim.scenario.language.load import parse
from tests.compatibility.stored import raftsim, records_of

SAVED = """\
name: saved
require_effects: false
steps:
  - until: {leader: one}
  - slow: {node: n1, apply: 1ms}
  - repeat: 2
    steps:
      - disk: {node: n2, slow: 5}
      - disk: {node: n2, mend: true}
      - crash: n3
      - calm: true
  - until: {converged: true}
"""
CURRENT = SAVED.replace("mend", "repair").replace("calm: true", "clear_faults: {except: slow}")


def test_old_keywords_mean_the_same_as_their_replacements():
    saved, current = (parse(text, "saved.yaml").steps for text in (SAVED, CURRENT))
    assert [(step.line, step.verb) for step in saved] == [(step.line, step.verb) for step in current]
    assert (saved[3].action.keywords, saved[5].action.kept) == ("disk: repair", (SlowApply,))


def test_trace_records_a_disk_repair_as_repair(tmp_path):
    (tmp_path / "saved.yaml").write_text(SAVED)
    raftsim("run", tmp_path / "saved.yaml", "-seed=1", f"-trace={tmp_path}/trace.jsonl")
    faults = [list(record.fields) for record in records_of(tmp_path / "trace.jsonl") if record.kind == "fault"]
    assert ["disk", "n2", "repair"] in faults
    assert not [fault for fault in faults if "mend" in fault]


def test_only_slow_can_be_excepted():
    with pytest.raises(BadScenario, match="slow"):
        Cluster.simulated().clear_faults({"except": "pause"})
