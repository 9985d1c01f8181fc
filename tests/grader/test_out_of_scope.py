"""A pass says what it didn't check."""

from pathlib import Path

from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.out_of_scope import out_of_scope
from raftsim.grader.run import Options
from raftsim.grader.sweep_subject import UserRaft
from tests.grader.planted_bugs import MY_RAFT

FULL_RAFT = Path(__file__).with_name("full_raft.py")
REMOVALS = "remove or demote"


def test_pass_lists_removals_as_unchecked():
    assert REMOVALS in " ".join(out_of_scope(UserRaft(str(FULL_RAFT), Options()), [0]))
    assert REMOVALS not in " ".join(out_of_scope(UserRaft(str(MY_RAFT), Options()), [0]))


def test_library_pass_lists_untested_parts(monkeypatch):
    stand_in = UserRaft(str(FULL_RAFT), Options()).load()
    monkeypatch.setattr(UserRaft, "load", lambda _: stand_in)
    subject = UserRaft("hashicorp/raft", Options(), library=PinnedLibrary("hashicorp/raft"))
    assert any("pipelined replication" in omission for omission in out_of_scope(subject, [0]))
