"""A recovery's journal is read back, and a corrupt one is reported with its cause."""

import pytest

from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.recovery_journal import Journal, load_journal, save_journal


def test_journal_is_read_back(tmp_path):
    assert load_journal(tmp_path, ["n1", "n2"]) is None
    journal = Journal("n1", 2, {"n1": True, "n2": False})
    save_journal(tmp_path, journal)
    assert load_journal(tmp_path, ["n1", "n2"]) == journal


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("", "line 1"),
        ('{"survivor": "n1", "members": {}}', "recoveries"),
        ('{"survivor": "n1", "recoveries": 0, "members": {"n1": "no"}}', "members"),
        ('{"survivor": "n9", "recoveries": 0, "members": {}}', "n9"),
    ],
)
def test_corrupt_journal_is_reported(text, cause, tmp_path):
    (tmp_path / "recovery.json").write_text(text)
    with pytest.raises(ClusterError, match=rf"recovery\.json: corrupt file: .*{cause}.*Delete it"):
        load_journal(tmp_path, ["n1"])
