"""Tests for the defaults of optional message fields."""

from raftsim.raft.config import of
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply


def test_omitted_fields_claim_no_round_commit_or_incarnation() -> None:
    """Rounds start at 1, so a message that omits its round can't confirm a read."""
    append = Append(1, "a", "b", 1, 0)
    append_reply = AppendReply(1, "b", "a", ok=False, index=0)
    install = Install(1, "a", "b", SnapshotMeta(1, 0, of("a", "b"), 1), 0, b"", last=True)
    install_reply = InstallReply(1, "b", "a", 1, 0, done=True)
    assert {append.round, append_reply.round, install.round, install_reply.round} == {0}
    assert {append.commit, append_reply.hint_index, append_reply.hint_term} == {0}
    assert {append_reply.incarnation, install_reply.incarnation} == {0}
