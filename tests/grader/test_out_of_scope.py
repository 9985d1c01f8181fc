"""A pass says what it didn't check."""

from pathlib import Path

from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.out_of_scope import out_of_scope
from raftsim.grader.run import Options
from raftsim.grader.sweep_subject import UserRaft
from tests.grader.planted_bugs import MY_RAFT

FULL_RAFT = Path(__file__).with_name("full_raft.py")
REMOVALS = "whether requests to remove or demote a server take effect"


def test_a_pass_with_membership_changes_does_not_vouch_for_removals():
    assert REMOVALS in out_of_scope(UserRaft(str(FULL_RAFT), Options()), [0])
    assert REMOVALS not in out_of_scope(UserRaft(str(MY_RAFT), Options()), [0])


def test_a_pass_of_a_library_lists_the_parts_that_never_ran(monkeypatch):
    stand_in = UserRaft(str(FULL_RAFT), Options()).load()
    monkeypatch.setattr(UserRaft, "load", lambda _: stand_in)
    subject = UserRaft("hashicorp/raft", Options(), library=PinnedLibrary("hashicorp/raft"))
    assert any("pipelined replication" in omission for omission in out_of_scope(subject, [0]))
