"""An agent's token TTL bounds and its ACL reset file."""

import pytest

from raftsim.agent.acl_settings import Acl
from raftsim.agent.config import load
from raftsim.server.storage.file_system import OS_FILES


@pytest.fixture
def acl(tmp_path):
    (tmp_path / "server").mkdir()
    return Acl(load([], {"data_dir": str(tmp_path)}, dev=True), OS_FILES)


def test_default_ttl_bounds_are_one_minute_and_one_day(acl):
    assert (acl.min_ttl_ns, acl.max_ttl_ns) == (60 * 10**9, 86_400 * 10**9)


@pytest.mark.parametrize(("content", "index"), [(b"7", 7), (b" 12\n", 12), (b"seven", 0), (b"-1", 0), (b"\xff", 0)])
def test_reset_file_must_contain_an_index(acl, tmp_path, caplog, content, index):
    (tmp_path / "server" / "acl-bootstrap-reset").write_bytes(content)
    assert acl.reset_index() == index
    assert ("acl-bootstrap-reset" in caplog.text) == (index == 0)


def test_missing_or_unreadable_file_allows_no_reset(acl, tmp_path, caplog):
    assert acl.reset_index() == 0
    assert not caplog.records
    (tmp_path / "server" / "acl-bootstrap-reset").mkdir()
    assert acl.reset_index() == 0
    assert "acl-bootstrap-reset" in caplog.text
