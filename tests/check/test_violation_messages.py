"""A violation's message shows what differs, and the output before it shows a snapshot that caused it."""

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_reproducer import reproducer_file
from raftsim.cli.main import main
from raftsim.raft.config import of
from raftsim.raft.roles import LEADER
from tests.check.story import Story, command, meta


def committed():
    story = Story()
    story.lead_and_commit()
    return story, story.checkers.expected.committed.last


def messages(story):
    return " ".join(violation.sentence for violation in story.checkers.violations)


def test_repeated_commit():
    story, index = committed()
    story.commit("n1", index, LEADER)
    assert messages(story) == f"n1 committed index {index} a second time"


def test_snapshot_of_a_committed_index():
    story, index = committed()
    story.commit("n3", index)
    story.receive("n3", meta(index, 1))
    story.commit("n3", index)
    assert f"n3 installed a snapshot at index {index}, but had already committed that index" in messages(story)


def test_snapshot_with_other_members():
    story, index = committed()
    story.snapshot("n1", meta(index, 1, of("n1")))
    assert "with other members than the committed configuration from index 1" in messages(story)


def test_leader_with_another_entry():
    story, index = committed()
    story.write("n3", (2, None), 2, *[command(2)] * index)
    story.role("n3", LEADER, 3)
    assert "its log has another entry at index 2" in messages(story)


@pytest.mark.parametrize(
    ("mutant", "message"),
    [("state-restored-in-part", "Variable scenario/put-1/key-4 is"), ("old-snapshot-installed", "already committed")],
)
def test_output_explains_a_bad_snapshot(mutant, message, capsys):
    assert main(["run", str(reproducer_file(CATALOGUE[mutant])), "-seed=0", f"-mutant={mutant}"]) == 1
    timeline, _, failure = " ".join(capsys.readouterr().out.split()).partition("invariant ")
    assert "n3 installed a snapshot at index 20" in timeline
    assert message in failure
