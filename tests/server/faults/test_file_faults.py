"""Tests of injected file errors."""

import errno

import pytest

from raftsim.server.faults.file_faults import FileFaults


def test_one_time_fault_affects_only_next_matching_operation() -> None:
    faults = FileFaults()
    faults.failing_once["sync"] = errno.EIO
    faults.check("write", "log")
    with pytest.raises(OSError, match="Input/output error: 'log'"):
        faults.check("sync", "log")
    faults.check("sync", "log")
    assert faults.effect_count == {"fail": 1}


def test_one_time_fault_precedes_persistent_fault() -> None:
    faults = FileFaults()
    faults.failing_once["write"] = errno.EDQUOT
    faults.failing["write"] = errno.EROFS
    for number in (errno.EDQUOT, errno.EROFS, errno.EROFS):
        with pytest.raises(OSError, match="log") as caught:
            faults.check("write", "log")
        assert caught.value.errno == number
    assert faults.effect_count == {"fail": 1, "read_only": 2}
