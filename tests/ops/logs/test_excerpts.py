"""Shorten long lines without losing the inner error."""

from raftsim.ops.logs.excerpts import excerpt, line_excerpt
from tests.ops.logs.digests import line

FILLER = "x" * 900


def test_start_end_and_recognized_error_are_kept() -> None:
    shortened = excerpt(f"start {FILLER} read-only file system {FILLER} end")
    assert shortened.startswith("start")
    assert shortened.endswith("end")
    assert "read-only file system" in shortened
    assert len(shortened) < len(FILLER)


def test_unknown_error_in_the_middle_is_appended() -> None:
    long_line = line("failed", "something new")
    long_line.text = f"failed request={FILLER} error=something new stacktrace={FILLER}"
    assert line_excerpt(long_line).endswith("[error: something new]")


def test_visible_error_is_not_repeated() -> None:
    long_line = line("failed", 'no "x" here')
    long_line.text = rf'failed request={FILLER} error="no \"x\" here"'
    assert "[error:" not in line_excerpt(long_line)
